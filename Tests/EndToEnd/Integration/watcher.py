"""`warren watch` for tests, and the parts of its guide."""
import contextlib
import gzip
import json
import re
import subprocess
import zlib

from brokers import HERE, PATIENCE, eventually, http, tethered

GUIDE = HERE.parents[2] / "docs/monitoring.md"


def from_guide(word):
    """The block of code in the guide that has this word."""
    [block] = [each for each in re.findall(r"^```\w*\n(.*?)^```", GUIDE.read_text(), re.M | re.S) if word in each]
    return block


class Watcher:
    """A watcher with its configuration, its state and its output in a folder. Leaving the `with` block kills it."""

    def __init__(self, binary, folder, *words, sends_ends=False, environment={}, prefix=()):
        self.folder = folder
        (folder / "warren").mkdir(parents=True, exist_ok=True)
        command = ["sh", "-c", f'sed "s/^/$WARREN_EVENT /" >>"{folder}/notices"']
        (folder / "warren/config.yaml").write_text(json.dumps({"notify": {"command": command, "ended": sends_ends}}))
        (folder / "notices").touch()
        variables = {"XDG_CONFIG_HOME": folder, "XDG_STATE_HOME": folder, **environment}
        self.output = folder / f"output-{len(list(folder.glob('output-*')))}"
        with open(self.output, "w") as file:
            self.process = subprocess.Popen(
                tethered([*prefix, binary, "watch", "--listen", "0", *words], variables), stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self.url = self.says(r"serving (http\S+)")[1]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        print(self.output.read_text()[-4000:])

    def stop(self):
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 0

    def says(self, pattern, seconds=PATIENCE):
        return eventually(lambda: re.search(pattern, self.output.read_text()), pattern, seconds)

    def notices(self):
        """The lines that the notify command has got, each after its WARREN_EVENT."""
        return (self.folder / "notices").read_text().splitlines()

    def metrics(self):
        status, body = http("GET", self.url)
        assert status == 200
        return body.decode()

    def verdict(self):
        return re.search(r'^warren_verdict\{.*verdict="(\w+)"\} 1$', self.metrics(), re.M)[1]

    def reaches(self, verdict, seconds=PATIENCE):
        eventually(lambda: self.verdict() == verdict, f"the verdict {verdict}", seconds)


def history_files(folder):
    return sorted((folder / "warren/history").glob("*/*"))


def history_text(folder):
    """All that the history has, also in recordings that were cut off."""
    contents = []
    for file in history_files(folder):
        # A running watcher writes its knowledge under a temporary name, and then renames it.
        with contextlib.suppress(FileNotFoundError):
            contents.append(file.read_bytes())
    unpack = lambda data: zlib.decompressobj(wbits=31).decompress(data) if data.startswith(gzip.compress(b"")[:2]) else data
    return b"".join(map(unpack, contents)).decode()
