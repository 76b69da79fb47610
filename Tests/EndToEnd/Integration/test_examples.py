"""Every `warren` command in the README, the guides and the help is run as it is written, or at least parsed."""
import re

import pytest

import examples
from brokers import HERE, output, run
from examples import NAMESPACES, Page, calls
from test_command_line import commands

ROOT = HERE.parents[2]
# The changelog also names commands that no longer exist.
GUIDES = ["README.md", *sorted(f"docs/{file.name}" for file in ROOT.glob("docs/*.md") if file.name != "CHANGELOG.md")]

# The examples that are only parsed, by the beginning of their line, with the reason why they are not run.
ONLY_PARSED = {
    "docker run ": "needs Docker and the image",
    "kubectl debug ": "needs Kubernetes",
    "/usr/bin/warren watch ": "is a line of a systemd unit",
    "warren drill run --uri amqp://127.0.0.1:5672 ": "needs the reader's own scripts that kill and start a node, and takes minutes",
}

# The examples that must exit with another code than 0, with that code and the reason.
EXIT_CODES = {
    "warren messages tail localhost --exchange shop --key 'order.#' --for 30s": (130, "the test does not wait, but presses ctrl-c"),
}

# The options in running text that are not Warren's: --node belongs to the Nagios checks.
OPTIONS_OF_OTHER_PROGRAMS = {"--node"}

# What the examples of a help text take for granted. A guide has to show such steps itself.
PREPARATIONS = {
    "warren definitions diff --help": ["warren definitions export localhost definitions.json"],
    "warren definitions import --help": ["warren definitions export localhost definitions.json"],
    "warren messages publish --help": ["seq 3 > orders.txt"],
    "warren messages restore --help": ["warren messages save localhost orders.dlq dead.jsonl --yes"],
    "warren queues delete --help": ["warren queues purge localhost orders --yes"],
    "warren replay --help": ["warren watch localhost --record night.jsonl.gz"],
}


@pytest.fixture(scope="module", autouse=True)
def namespaces():
    if run(*NAMESPACES, "mount", "--bind", "/etc/hosts", "/etc/hosts").returncode != 0:
        pytest.skip("this needs network and mount namespaces")


@pytest.fixture(scope="module")
def helps(binary):
    """The help of each command, by its words after `warren`."""
    names = ["", *(name for name in commands(binary) if name != "help")]
    return {name: output("env", "COLUMNS=80", binary, *name.split(), "--help") for name in names}


@pytest.fixture(scope="module")
def help_pages(helps):
    return [Page.of_help(" ".join(["warren", *name.split(), "--help"]), text) for name, text in helps.items()]


@pytest.fixture(scope="module")
def pages(help_pages):
    return [*map(guide, GUIDES), *help_pages]


def guide(name):
    return Page.of_guide(name, (ROOT / name).read_text())


def is_only_parsed(line):
    return line.startswith(tuple(ONLY_PARSED))


def failures(binary, folder, page):
    """Runs the examples of a page in order, and describes those that fail."""
    lines = PREPARATIONS.get(page.name, []) + [line for line in page.steps if not is_only_parsed(line)]
    if refused := [line for line in lines if not examples.is_harmless(line)]:
        return [f"{page.name}: {line}\nThis could reach outside the test. Change it, or add it to ONLY_PARSED." for line in refused]
    if not lines:
        return []
    found = []
    for line, (code, text) in zip(lines, examples.type_in(binary, folder, lines), strict=True):
        print(f"exit code {code}: {line}")
        expected = EXIT_CODES[line][0] if line in EXIT_CODES else 0
        if code != expected:
            found.append(f"{page.name}: {line}\nThe exit code is {code} instead of {expected}:\n{text}")
    return found


def command_of(arguments, helps):
    """The words at the start of the arguments that name a command. They are empty for the console."""
    return next(name for length in (2, 1, 0) if (name := " ".join(arguments[:length])) in helps)


def parser_error(binary, folder, arguments):
    """What Warren's parser has against the arguments, or None.

    `--help` would not do, because the parser then overlooks unknown options. But Warren opens its log after it has accepted the
    whole line, and before it does anything else. So a log that cannot be opened stops it at just that point."""
    end = arguments.index("--") if "--" in arguments else len(arguments)
    log = folder / "missing/log"
    done = run(*NAMESPACES, binary, *arguments[:end], "--log-file", log, *arguments[end:], cwd=folder)
    text = done.stdout + done.stderr
    return None if f"the log {log} cannot be written" in text else f"exit code {done.returncode}: {text}"


def parser_errors(binary, folder, helps, lines):
    found = []
    for line in lines:
        for arguments in calls(line):
            arguments = [word for word in arguments if word not in ("--help", "--version")]
            is_only_a_name = " ".join(arguments) in helps
            if not is_only_a_name and (error := parser_error(binary, folder, arguments)):
                found.append(f"{line}\n{error}")
    return found


def listed_options(text):
    return set(re.findall(r"^  (?:-\w, )?(--[\w-]+)", text, re.MULTILINE))


def hidden_options(helps, line):
    """The options in a line that the help of their command does not list."""
    found = []
    for arguments in calls(line):
        listed = listed_options(helps[command_of(arguments, helps)])
        options = [word.partition("=")[0] for word in arguments if re.match(r"--\w", word)]
        found += [option for option in options if option not in listed]
    return found


@pytest.mark.parametrize("name", [name for name in GUIDES if guide(name).examples])
def test_the_examples_of_a_guide_run(binary, tmp_path, name):
    found = failures(binary, tmp_path / "world", guide(name))
    assert not found, "\n\n".join(found)


def test_the_examples_of_every_help_run(binary, tmp_path, help_pages):
    assert [page.name for page in help_pages if not page.examples] == []
    found = []
    for number, page in enumerate(help_pages):
        # The help of a group repeats examples of its commands.
        others = {line for other in help_pages[number + 1:] for line in other.examples}
        if not others.issuperset(page.examples):
            found += failures(binary, tmp_path / str(number), page)
    assert not found, "\n\n".join(found)


def test_the_other_examples_and_the_commands_in_running_text_are_parsed(binary, tmp_path, helps, pages):
    lines = {line for page in pages for line in [*page.mentions, *filter(is_only_parsed, page.examples)]}
    found = parser_errors(binary, tmp_path, helps, sorted(lines))
    assert not found, "\n\n".join(found)


def test_every_option_that_is_shown_is_in_the_help_of_its_command(helps, pages):
    hidden = {line: hidden_options(helps, line) for page in pages for line in page.examples + page.mentions}
    assert {line: options for line, options in hidden.items() if options} == {}


def test_every_option_in_running_text_is_in_some_help(helps, pages):
    shown = {option for page in pages for option in page.options}
    assert shown - listed_options("\n".join(helps.values())) == OPTIONS_OF_OTHER_PROGRAMS


def test_the_tables_have_no_stale_entry(pages):
    lines = [line for page in pages for line in page.examples]
    assert [start for start in ONLY_PARSED if not any(line.startswith(start) for line in lines)] == []
    assert EXIT_CODES.keys() - set(lines) == set()
    assert PREPARATIONS.keys() - {page.name for page in pages} == set()


@pytest.mark.parametrize("line, complaint", [
    ("warren check localhost --fail-at critical", "Unknown option '--fail-at'"),
    ("warren check localhost --fail-at critical --help", "Unknown option '--fail-at'"),
    ("warren check localhost --fail-on sometimes", "'sometimes' is invalid"),
    ("warren audit localhost --theme dark", "Unknown option '--theme'"),
    ("warren drill list everything", "Unexpected argument 'everything'"),
    ("warren queues prune", "there is no subcommand 'prune'"),
    ("ssh -t mq.example warren localhost --user", "Missing value for '--user"),
])
def test_a_wrong_command_is_not_parsed(binary, tmp_path, helps, line, complaint):
    assert complaint in "".join(parser_errors(binary, tmp_path, helps, [line]))


def test_a_wrong_guide_is_noticed(binary, tmp_path, helps):
    page = Page.of_guide("wrong.md", """
Try `warren serve --segment-size 64`.

```sh
warren queues list localhost    # this one works
warren messages save localhost \\
    no-such-queue - --yes | jq .
warren mq.example:1
```
""")
    found = failures(binary, tmp_path / "world", page)
    assert [failure.splitlines()[0] for failure in found] == [
        "wrong.md: warren messages save localhost no-such-queue - --yes | jq .", "wrong.md: warren mq.example:1"]
    assert [hidden_options(helps, line) for line in page.mentions] == [["--segment-size"]]
