"""Runs the functions of behaviours/ on real brokers."""
import importlib
import json
import re

import pytest

import bench
from brokers import HERE

for path in sorted(HERE.glob("behaviours/*.py")):
    importlib.import_module(path.stem)

GUIDE = HERE / "behaviours/README.md"
# The columns of its tables.
RELEASES = ["3.10", "4.0", "4.3"]
BEHAVIOURS = [name for name in bench.BEHAVIOURS if name not in bench.DIFFERENCES]
DIFFERENCES = [name for name in bench.BEHAVIOURS if name in bench.DIFFERENCES]


def sentence(name):
    return " ".join(bench.BEHAVIOURS[name].__doc__.split())


def lane(release, place):
    """At most two functions run on a RabbitMQ at a time."""
    return pytest.mark.xdist_group(f"{release}-{place % 2}")


def observe(name, broker):
    place = bench.Bench(broker, name)
    try:
        return bench.plain(bench.BEHAVIOURS[name](place))
    finally:
        place.clean_up()


def rows():
    """The first cell of each row in the guide's tables of releases, and the row's cell for each release."""
    tables = re.findall(r"^\| \| RabbitMQ 3\.10 \| 4\.0 \| 4\.3 \|.*\n.*\n((?:\|.*\n)+)", GUIDE.read_text(), re.MULTILINE)
    lines = ([cell.strip() for cell in line.split("|")[1:]] for table in tables for line in table.splitlines())
    return [(first, dict(zip(RELEASES, cells))) for first, *cells in lines]


@pytest.mark.parametrize("name", [pytest.param(name, marks=lane("3.10", place)) for place, name in enumerate(BEHAVIOURS)])
def test_warren_behaves_as_rabbitmq_does(name, rabbitmq, warren):
    # As text, because for Python 1, 1.0 and True are equal.
    on_rabbitmq, on_warren = (json.dumps(observe(name, broker), indent=1, sort_keys=True) for broker in (rabbitmq, warren))
    assert on_warren == on_rabbitmq, sentence(name)


def test_the_behaviours_are_all_there():
    assert len(BEHAVIOURS) >= 500


@pytest.mark.parametrize("name, release", indirect=["release"], argvalues=[
    pytest.param(name, release, marks=[lane(release, place), *[pytest.mark.long] * (release == "4.0")])
    for release in RELEASES for place, name in enumerate(DIFFERENCES)])
def test_a_row_of_the_guide_says_what_rabbitmq_does(name, release, rabbitmq):
    found = observe(name, rabbitmq)
    assert dict(rows()).get(sentence(name), {}).get(release) == found, sentence(name)


def test_every_row_of_the_guide_has_its_function_and_every_function_its_row():
    assert sorted(first for first, _ in rows()) == sorted(map(sentence, DIFFERENCES)) != []
