"""Reads the JUnit reports that Swift Testing and pytest write during Tests/run.

    reports.py totals DIRECTORY               prints how many tests have passed and failed
    reports.py skipped REPORT                 prints a filter for the Swift tests that a run has skipped
    reports.py complete REPORT DIRECTORY …    fails if one of those tests is in no other report
"""
import collections
import pathlib
import re
import sys
from xml.etree import ElementTree


def read(report):
    """The name and the outcome of each test. Private tests in different files may have the same name."""
    for test in ElementTree.parse(report).iter("testcase"):
        tags = {child.tag for child in test}
        outcome = "skipped" if "skipped" in tags else "passed"
        yield f"{test.get('classname')}.{test.get('name')}", "failed" if tags & {"failure", "error"} else outcome


def skipped_in(report):
    return [name for name, outcome in read(report) if outcome == "skipped"]


def totals(directory):
    counts = collections.Counter()
    for report in directory.glob("*.xml"):
        try:
            counts.update(outcome for _, outcome in read(report))
        except ElementTree.ParseError as error:
            # A test program that crashes leaves half a report. Its exit status fails the run.
            print(f"{report} is not counted: {error}", file=sys.stderr)
    print(f"{counts['passed']:,} tests passed and {counts['failed']:,} failed")


def skipped(report):
    # A filter is matched against IDs such as Module.Suite/test(), and the report has Module.Suite.test().
    patterns = ["[./]".join(map(re.escape, name.split("."))) for name in skipped_in(report)]
    print(f"^({'|'.join(patterns)})")


def complete(report, *directories):
    others = {other for directory in directories for other in directory.glob("*.xml")} - {report}
    selected = {name for other in others for name, _ in read(other)}
    if missing := set(skipped_in(report)) - selected:
        sys.exit("No step has selected these tests:\n" + "\n".join(sorted(missing)))


COMMANDS = {"totals": totals, "skipped": skipped, "complete": complete}
if len(sys.argv) < 3 or sys.argv[1] not in COMMANDS:
    sys.exit(__doc__)
COMMANDS[sys.argv[1]](*map(pathlib.Path, sys.argv[2:]))
