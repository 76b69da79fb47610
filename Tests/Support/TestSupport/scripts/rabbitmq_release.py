"""The RabbitMQ releases that the tests run against: where they are, how they come there, how they start.

    rabbitmq_release.py install VERSION …    what is missing, into .build/rabbitmq/VERSION
    rabbitmq_release.py find VERSION …       those that are here, one line each: VERSION FOLDER
    rabbitmq_release.py run VERSION NAME …   a program that came with the release, such as 4.3's rabbitmqadmin

Each Debian release has one RabbitMQ. Its packages are unpacked into a folder and not installed, so that no root, no
container and no service is needed, and several releases stand side by side on any Linux with apt. Other folders that
hold one are named by WARREN_RABBITMQ, separated by colons. A RabbitMQ that is installed on the machine is taken where
it has the version.

Debian has neither 3.13 nor 4.2. They come from conda-forge, which needs `micromamba`, and only long tests use them.

`install` exits with 1 if a download keeps failing, and with 3 if the unreleased Debian no longer has its release.
"""

import glob
import os
import shlex
import shutil
import sys

from debian_packages import Missing, Superseded, run, unpack, with_retries

REPOSITORY = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../../.."))
# The version, the Debian release that has it and the version of the package. The last is a pattern: Debian keeps only
# the newest revision.
RELEASES = {"3.10": ("bookworm", "3.10.8*"), "4.0": ("trixie", "4.0.5*"), "4.3": ("forky", "4.3.*")}
SUPERSEDED_STATUS = 3
# The packages of conda-forge, pinned.
CONDA_RELEASES = {"3.13": ["rabbitmq-server=3.13.7", "erlang=26.2.5"], "4.2": ["rabbitmq-server=4.2.5", "erlang=27.3.4"]}
VERSIONS = [*RELEASES, *CONDA_RELEASES]
# What Erlang's virtual machine starts as processes of their own.
PROGRAMS = ["beam.smp", "epmd", "erl_child_setup", "erlexec", "inet_gethost"]


class Release:
    """An unpacked RabbitMQ with its Erlang and its C library."""

    def __init__(self, version):
        named = [folder for folder in os.environ.get("WARREN_RABBITMQ", "").split(":") if folder]
        for folder in [*named, own_folder(version), "/"]:
            homes = glob.glob(os.path.join(folder, f"usr/lib/rabbitmq/lib/rabbitmq_server-{version}.*"))
            self.is_conda = bool(glob.glob(os.path.join(folder, f"conda-meta/rabbitmq-server-{version}.*")))
            if self.is_conda:
                homes = [os.path.join(folder, "lib/rabbitmq")]
            if homes:
                self.version, self.folder = version, folder
                self.server = os.path.join(homes[0], "sbin/rabbitmq-server")
                return
        raise Missing(f"RabbitMQ {version} is not here: 'Tests/run all' installs it")

    def one(self, *patterns):
        found = [path for pattern in patterns for path in glob.glob(os.path.join(self.folder, pattern))]
        if not found:
            raise Missing(f"{self.folder} has no {patterns[0]}")
        return found[0]

    def command(self, program):
        """The words that run a program with the release's own C library, since that of the machine may be older."""
        loader = self.one("lib/*/ld-linux-*.so.*", "usr/lib/*/ld-linux-*.so.*")
        libraries = ":".join(glob.glob(os.path.join(self.folder, "lib/*-linux-gnu"))
                             + glob.glob(os.path.join(self.folder, "usr/lib/*-linux-gnu")))
        return [loader, "--library-path", libraries, program]

    def write_launchers(self, folder):
        """Writes `erl` and what it starts."""
        os.makedirs(folder, exist_ok=True)
        if self.is_conda:
            scripts = {program: f'exec "{self.folder}/bin/{program}" "$@"' for program in ("erl", "epmd")}
        else:
            erlang = os.path.join(self.folder, "usr/lib/erlang")
            runtime = self.one("usr/lib/erlang/erts-*/bin")
            scripts = {
                program: f'exec {shlex.join(self.command(os.path.join(runtime, program)))} "$@"' for program in PROGRAMS}
            scripts["erl"] = (
                f'export ROOTDIR="{erlang}" BINDIR="{folder}" EMU=beam PROGNAME=erl\nexec "{folder}/erlexec" "$@"')
        for name, script in scripts.items():
            path = os.path.join(folder, name)
            with open(path, "w") as file:
                file.write(f"#!/bin/sh\n{script}\n")
            os.chmod(path, 0o755)


def own_folder(version):
    return os.path.join(REPOSITORY, ".build/rabbitmq", version)


def install(version):
    print(f"Downloading RabbitMQ {version} into {own_folder(version)}", file=sys.stderr)
    with_retries(lambda: download(version))


def download(version):
    """Unpacks a release and all that it needs from Debian's mirror, or from conda-forge."""
    if version in CONDA_RELEASES:
        if not shutil.which("micromamba"):
            raise Missing("there is no micromamba")
        return run(["micromamba", "create", "-y", "-p", own_folder(version), "-c", "conda-forge", *CONDA_RELEASES[version]])
    suite, package = RELEASES[version]
    unpack(suite, [f"rabbitmq-server={package}"], own_folder(version))


def main():
    verb, versions = (sys.argv[1], sys.argv[2:]) if len(sys.argv) > 2 else (None, [])
    if verb == "run" and len(versions) > 1:
        version, name, *arguments = versions
        release = Release(version)
        command = release.command(release.one(f"usr/bin/{name}")) + arguments
        os.execv(command[0], command)
    if verb not in ("install", "find") or not set(versions) <= set(VERSIONS):
        sys.exit(__doc__)
    for version in versions:
        try:
            try:
                release = Release(version)
            except Missing:
                if verb == "find":
                    continue
                install(version)
                release = Release(version)
            print(version, release.folder, flush=True)
        except Missing as reason:
            print(f"RabbitMQ {version} cannot be installed: {reason}", file=sys.stderr, flush=True)
            sys.exit(SUPERSEDED_STATUS if isinstance(reason, Superseded) else 1)


if __name__ == "__main__":
    main()
