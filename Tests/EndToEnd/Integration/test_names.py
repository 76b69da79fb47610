"""Random names go through each of Warren's writers, and an independent reader gets them back as text."""
import csv
import itertools
import json
import random
import re
import subprocess
import unicodedata

import pytest
from markdown_it import MarkdownIt
from prometheus_client.parser import text_string_to_metric_families

from brokers import eventually, run
from terminal import Console

pytestmark = pytest.mark.main
ACCENT = "\u0301"
PIECES = [
    *"'\"\\`$|&;<>()[]{}*_~#=+-@,%! \t", ACCENT, ACCENT, "a", "q1", "é", "e" + ACCENT, "日", "\x1b[31m", "\x9b", "\u202e", "\u200b",
    "$(touch marker)", "![x](y)", "<b>", "&amp;", "\\u{200B}", "--"]
AWKWARD = ["--dry-run", f"x'{ACCENT};touch marker;#", f"={ACCENT}1+1", f'q"{ACCENT},=1+1,', "é", "e" + ACCENT, "a", "a\u200b", "a\\u{200B}"]
UNSAFE = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202e]")


@pytest.fixture
def names(seed):
    generator = random.Random(seed)
    return sorted({*AWKWARD, *("".join(generator.choices(PIECES, k=generator.randint(1, 6))) for _ in range(60))})


@pytest.fixture
def place(new_warren, new_place, names):
    """A vhost with a mirrored queue of each name, which holds one message and drops older ones."""
    place = new_place(new_warren("--ephemeral", "--nodes", "3").start())
    place.policy("mirrors", ".*", {"ha-mode": "all"})
    for name in names:
        place.declare(name, "classic", max_length=5)
        place.publish(name, 1)
    return place


def hidden(character):
    return unicodedata.category(character) in ("Cc", "Cf")


def same_text(name):
    """A pattern for the name, in which anything may stand for a character that cannot be shown."""
    return "".join("[\t\u2400-\u2421\ufffd\u200b]" if hidden(character) else re.escape(character) for character in name)


def test_a_shell_passes_each_name_of_the_upgrade_checklist_as_the_last_argument(place, names, tmp_path):
    checklist = place.warren("audit", "--upgrade-to", "4.3").stdout
    commands = [line for line in checklist.split("\n") if line.strip().startswith("warren messages convert")]
    script = "warren() { shift 5; printf '%s\\0' \"$@\"; }\n" + "\n".join(commands)
    words = subprocess.run(["sh", "-c", script], cwd=tmp_path, capture_output=True, check=True).stdout.decode().split("\0")[:-1]
    assert set(words[::2]) == {"--"} and sorted(words[1::2]) == names
    assert not (tmp_path / "marker").exists() and not UNSAFE.search(checklist)


def test_an_export_has_one_cell_for_each_name_and_no_formula(place, names, monkeypatch):
    monkeypatch.chdir(place.folder)
    with Console(place.folder, place.binary, "--context", place.vhost) as console:
        console.press("2")
        console.expect(f"{len(names)} queues")
        console.press("E")
        (file,) = eventually(lambda: list(place.folder.glob("*.csv")), "the export")
    with file.open(newline="", encoding="utf-8-sig") as text:
        cells = [row["name"] for row in csv.DictReader(text, strict=True) if None not in row]
    assert len(cells) == len(names) and not UNSAFE.search(file.read_text())
    assert not [cell for cell in cells if cell.lstrip(" ").startswith(tuple("=+-@\t"))]
    assert not [name for name in names if not any(re.fullmatch("'?" + same_text(name), cell) for cell in cells)]


def test_a_name_makes_no_markup_in_the_markdown_of_an_audit(place, names):
    report = place.warren("audit", "--format", "markdown").stdout
    tokens = MarkdownIt("commonmark").enable(["table", "strikethrough"]).parse(report)
    cells = [token for before, token in itertools.pairwise(tokens) if before.type == "td_open"]
    assert {child.type for cell in cells for child in cell.children} == {"text"}
    texts = ["".join(child.content for child in cell.children) for cell in cells]
    assert not [name for name in names if not any(re.fullmatch(same_text(name.strip(" ")), text) for text in texts)]
    assert not UNSAFE.search(report)


def test_each_name_has_a_series_of_its_own_in_the_metrics(place, names):
    metrics = place.warren("check", "--format", "prometheus", "--for", "6", "--max-wait", "*=1s").stdout
    families = {family.name: family for family in text_string_to_metric_families(metrics)}
    labels = [sample.labels["name"] for sample in families["warren_queue_oldest_message_age_seconds"].samples]
    assert sorted(re.sub(r"\\u\{([0-9A-F]+)\}", lambda match: chr(int(match[1], 16)), label) for label in labels) == names
    assert not UNSAFE.search(metrics)


def test_json_on_standard_output_escapes_what_a_terminal_would_obey(place, names):
    exported = place.warren("definitions", "export", "-").stdout
    assert sorted(queue["name"] for queue in json.loads(exported)["queues"]) == names
    name = "a\x9b\u202e"
    place.declare(name, "classic")
    place.publish(name, 1)
    saved = place.messages("save", name, "-", "--yes").stdout
    assert json.loads(saved)["queue"] == name and not UNSAFE.search(exported + saved)


@pytest.mark.parametrize("password", ["first//second", "first@second", "first://second"])
def test_no_part_of_a_password_is_in_the_label_of_the_broker(binary, password):
    metrics = run(binary, "check", f"http://ops:{password}@127.0.0.1:1", "--format", "prometheus")
    assert 'broker="http://127.0.0.1:1"' in metrics.stdout
    assert "first" not in metrics.stdout + metrics.stderr and "second" not in metrics.stdout + metrics.stderr
