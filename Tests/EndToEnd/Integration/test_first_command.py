"""What a plain `warren` and a pasted AMQP URL open."""

import json

import pytest

from brokers import free_port, run
from link import Link
from terminal import Console


@pytest.fixture
def link(warren, tmp_path):
    """The way to the broker of the context "shop", which comes second."""
    with Link(warren.ports["http"][0]) as link:
        (tmp_path / "warren").mkdir()
        contexts = {"down": {"url": f"http://127.0.0.1:{free_port()}"}, "shop": {"url": link.url}}
        (tmp_path / "warren/config.yaml").write_text(json.dumps({"contexts": contexts}))
        yield link


def test_a_plain_warren_lists_the_contexts_and_contacts_none_before_enter(binary, link, tmp_path):
    with Console(tmp_path, binary) as console:
        console.read_until("own broker")
        console.press("j")
        assert link.requests == []
        console.press("\r")
        console.expect("shop", "live")
        console.press("q")
        assert console.status() == 0


def test_leaving_the_list_starts_nothing(binary, link, tmp_path):
    with Console(tmp_path, binary) as console:
        console.read_until("own broker")
        console.press("q")
        assert console.status() == 0
    assert link.requests == [] and not (tmp_path / "warren/console-data").exists()


def test_a_mistake_in_the_configuration_is_shown_before_any_broker_starts(binary, link, tmp_path):
    (tmp_path / "warren/config.yaml").write_text("contexts:\n  shop: {address: mq}\n")
    with Console(tmp_path, binary) as console:
        console.read_until("contexts.shop.address")
        console.press("q")
        assert console.status() == 0
    assert not (tmp_path / "warren/console-data").exists()


def test_an_option_of_the_own_broker_skips_the_list(binary, link, tmp_path):
    with Console(tmp_path, binary, "--amqp-port", "0") as console:
        console.expect("Overview", "live")


def test_an_amqp_url_opens_the_management_port_with_its_login_and_vhost(binary, new_warren):
    broker = new_warren("--ephemeral").start()
    rights = dict.fromkeys(["configure", "write", "read"], ".*")
    for path, body in [
        ("vhosts/a%2Fb", {}),
        ("users/app", {"password": "s3@cret", "tags": "management"}),
        ("permissions/a%2Fb/app", rights),
        ("permissions/%2F/app", rights),
        ("queues/%2F/elsewhere", {"durable": True}),
        ("permissions/a%2Fb/guest", rights),
        ("queues/a%2Fb/orders", {"durable": True}),
    ]:
        assert broker.api("PUT", path, body)[0] < 300
    place = f"127.0.0.1:{broker.ports['http'][0] - 10_000}/a%2Fb"
    done = run(binary, "queues", "list", f"amqp://app:s3%40cret@{place}")
    assert "orders" in done.stdout and "elsewhere" not in done.stdout, done
    assert "shows in process lists" in done.stderr and "cret" not in done.stderr
    assert run(binary, "queues", "list", f"amqp://app:wrong@{place}").returncode == 77
