"""Every action of the console that changes a broker, on RabbitMQ 4.3 with a backlog and live clients. What its dialog says
is compared with what happens to the messages. `-s` prints both."""
import collections
import dataclasses
import json
import re
import time
import urllib.parse

import pytest

from brokers import HERE, eventually
from live import Publisher, Worker
from terminal import Console, Screen

BACKLOG, DEAD_LETTERS = 300, 20
CTRL_D, CLEAR, UP, DOWN, ESC = "\x04", "\x15", "\x1bOA", "\x1bOB", "\x1b"
# The pause lets the form show what the change will do.
SUBMIT = ["", "\r"]
# The words with which a dialog announces a loss.
LOSS = re.compile(r"will be deleted|Deletes the queue with|are deleted permanently|drops (about )?\d+ message|drop every message|are lost, not|will drop")
NOT_ON_RABBITMQ_4_3 = {
    "transfer-leader": "RabbitMQ has no such request", "fault": "only for Warren", "restart": "only for Warren",
    "admit": "it needs a log, and opens the forms of other cases; test_refusals.py covers it",
    "upgrade-fix": "4.3 has nothing to fix; test_upgrade.py covers the earlier releases"}


class Says(str):
    """Among the keys: waits until a dialog has this pattern."""


class Shows(str):
    """Among the keys: waits until the screen has this pattern."""


class TabTo(str):
    """Among the keys: presses Tab until the screen has this pattern."""


TICK = [TabTo("space tick"), " ", Says(r"\[x\] [✖▲]")]


class Shop:
    """A publisher feeds `work` through `shop`, and a slow worker consumes it. `dead` has dead letters, and `spare` is empty."""

    def __init__(self, place, new_place):
        self.place, self.new_place, self.places = place, new_place, [place]
        self.sent, self.auto_ack = set(), False
        self.user = f"app-{place.vhost}"
        assert place.broker.api("PUT", f"users/{self.user}", {"password": "secret", "tags": ""})[0] < 300
        place.api("PUT", "permissions", f"/{self.user}", dict.fromkeys(["configure", "write", "read"], ".*"))
        self.uri = place.uri.replace("guest:guest", f"{self.user}:secret")
        place.declare("work", "quorum", dead_letter_exchange="", dead_letter_routing_key="dead", quorum_initial_group_size=2)
        for queue in "dead", "spare":
            place.declare(queue, "classic")
        place.bind("work", "shop", "order.*")
        self.publish("order.failed", DEAD_LETTERS, "shop")
        place.read("work", DEAD_LETTERS, then="reject")
        self.publish("order.paid", BACKLOG, "shop")

    def publish(self, key, count, exchange="", place=None):
        (place or self.place).publish(key, count, exchange)
        self.sent |= {f"{key} {number}" for number in range(count)}

    def parameter(self, component, name, value):
        self.place.api("PUT", f"parameters/{component}", f"/{name}", {"value": value})

    def shovel(self):
        uri = f"amqp:///{self.place.vhost}"
        self.parameter("shovel", "bridge", {"src-uri": uri, "src-queue": "work", "dest-uri": uri, "dest-queue": "inbox"})
        eventually(lambda: [each["state"] for each in self.place.api("GET", "shovels")] == ["running"], "the shovel")

    def federate(self, **settings):
        """Another vhost is the upstream. Its backlog cannot move, because the only queue here is full."""
        far = self.new_place(self.place.broker)
        self.places.append(far)
        self.place.policy("full", "^inbox$", {"max-length": 0, "overflow": "reject-publish"})
        self.place.declare("inbox", "classic")
        self.place.bind("inbox", "events")
        self.parameter("federation-upstream", f"far-{far.vhost}", {"uri": f"amqp:///{far.vhost}", "prefetch-count": 1, **settings})
        self.place.policy("federate", "^events$", {"federation-upstream": f"far-{far.vhost}"}, apply_to="exchanges")
        eventually(lambda: [each["status"] for each in self.place.api("GET", "federation-links")] == ["running"], "the link")
        eventually(lambda: any(binding["source"] == "events" for binding in far.api("GET", "bindings")), "its binding")
        self.publish("event", 100, "events", far)
        far.wait(far.api("GET", "queues")[0]["name"], 99)

    def remaining(self):
        """The bodies of all messages in queues and in Warren's files."""
        bodies = []
        if len(self.places) > 1:
            # The link holds a message for as long as the queue refuses it.
            self.place.api("DELETE", "policies", "/full")
            eventually(lambda: not any(queue.get("messages") for queue in self.places[1].api("GET", "queues")), "an empty upstream")
        for place in self.places:
            if place.broker.api("GET", f"vhosts/{place.vhost}")[0] == 404:
                continue
            for queue in place.api("GET", "queues", "?disable_stats=true"):
                if not queue["name"].startswith("warren."):
                    bodies += [body.decode() for _, _, body in place.take(queue["name"])]
        files = self.place.folder.glob("warren/copies/*/*.jsonl")
        return bodies, {json.loads(line)["body"] for file in files for line in file.read_text().splitlines()}


@dataclasses.dataclass
class Case:
    """`keys` may also hold functions of the Shop. In texts, {name} stands for the vhost."""
    action: str
    keys: list
    prepare: callable = lambda shop: None
    # How many messages are lost; True for some.
    loses: int = 0
    # Whether the publisher is refused afterwards, or gets its messages back.
    cuts_off: bool = False
    nodes: int = 1


def select(panel, name):
    return [f":{panel}\r", f"/{name}\r", Shows(f"│>.*{name}")]


def browse(count=DEAD_LETTERS):
    return [*select("queues", "dead"), "m", Says("No consumer gets"), str(count), *SUBMIT, Shows(f"holds {count}")]


def limit(shop):
    shop.place.policy("limit", "^dead$", {"max-length": DEAD_LETTERS})


def hidden_limit(shop):
    shop.place.policy("cover", "^dead$", {"max-length": 1000}, priority=1)
    shop.place.policy("limit", "^dead$", {"max-length": 5})


def definitions(shop):
    policy = {"name": "limit", "pattern": "^dead$", "definition": {"max-length": 5}}
    (shop.place.folder / "definitions.json").write_text(json.dumps({"policies": [policy]}))


def topic_permission(shop):
    shop.place.api("PUT", "topic-permissions", f"/{shop.user}", {"exchange": "shop", "write": "^order", "read": ".*"})


def close_publisher(shop):
    for connection in shop.place.api("GET", "vhosts", "/connections"):
        if connection["client_properties"].get("connection_name") == "publisher":
            shop.place.broker.api("DELETE", f"connections/{urllib.parse.quote(connection['name'], safe='')}")


def bind_dead(shop):
    shop.place.bind("dead", "shop", "refund.*")


def declare_dead_differently(shop):
    shop.place.declare("dead", "quorum", message_ttl=3_600_000)


def give_dead_an_argument(shop):
    bodies = [body for _, _, body in shop.place.take("dead")]
    shop.place.channel.queue_delete("dead")
    declare_dead_differently(shop)
    for body in bodies:
        shop.place.channel.basic_publish("", "dead", body)
    shop.place.wait("dead", DEAD_LETTERS)


def expect_dead_restored(shop):
    shop.place.wait("dead", DEAD_LETTERS)
    assert "refund.*" in [binding["routing_key"] for binding in shop.place.api("GET", "queues", "/dead/bindings")]


BACKLOG_DELETED = Says(r"backlog on the upstream will be deleted \(100 messages at present\)")
DROPS_15 = Says("drops 15 messages from the head of dead")
TAKE_ALL = [*browse(10), "X", Says("Remove all 20"), "dead", "\r", Shows("exist only")]
PERMISSION = [*select("users", "app-{name}"), "@", Shows("CWR")]
RECONNECT = [Shows("accepted"), close_publisher]
CASES = {
    "declare a queue": Case("declare", [*select("queues", "work"), "c", "new", Says("Declare a queue"), *SUBMIT]),
    "declare a dead-letter queue under a TTL": Case(
        "declare", [*select("queues", "work"), "c", "new\t\t\t ", Says("new.dlq gets a policy of its own"), "", *SUBMIT, Shows("accepted"),
                    lambda shop: shop.publish("new", 5)], lambda shop: shop.place.policy("short", "^new", {"message-ttl": 100})),
    "purge": Case("purge", [*select("queues", "dead"), "p", Says("20 ready will be deleted"), "y"], loses=20),
    "delete a busy queue": Case("delete", [*select("queues", "work"), CTRL_D, Says("1 consumer is cancelled"), "y"], loses=True, cuts_off=True),
    "delete a dead-letter queue": Case("delete", [*select("queues", "dead"), CTRL_D, Says("with 20 ready.*dead letters of work will reach no queue"), *TICK, "y"], loses=20),
    "delete a shovel's target": Case(
        "delete", [*select("queues", "inbox"), CTRL_D, Says("shovel bridge .* keep running and drop every message"), *TICK, "y", Shows("accepted"),
                   lambda shop: shop.publish("order.late", 200, "shop")], Shop.shovel, loses=True),
    "undo a delete into a queue with other arguments": Case(
        "undo", [*select("queues", "dead"), CTRL_D, Shows("keep a copy"), UP, " ", Says("saved to a copy"), *TICK, "y", Shows("brings it back"),
                 declare_dead_differently, "u", Says("dead already exists"), "y", expect_dead_restored], bind_dead),
    "limit a busy queue": Case("edit-queue", [*select("queues", "work"), "e", Says("max length"), "100000", Says("by policy, at once.*will refuse publishes"), *SUBMIT]),
    "rebuild": Case("edit-queue", [*select("queues", "dead"), "e", Says("an argument"), "\t\t\t", "2h", Says("needs a rebuild.*old arguments"), *SUBMIT,
                                   *TICK, "y", Shows("20 messages moved")], give_dead_an_argument),
    "convert": Case("convert", [*select("queues", "dead"), "Q", Says("Converts dead"), "y", Shows("20 messages moved")]),
    "move": Case("move", [*select("queues", "work"), "M", "spare", Says(r"All ready messages \(\d+ now\) to spare"), *SUBMIT]),
    "send back": Case("move", [*select("queues", "dead"), Shows("holds 20 dead letters"), "M", Says("read first"), *SUBMIT, Says("20 to work"), "y", Shows("20 messages moved")]),
    "browse": Case("browse", [*browse(), ESC]),
    "move chosen messages": Case("move-messages", [*browse(), "*", "M", Says("20 to work"), *SUBMIT, Shows("20 messages moved"), ESC]),
    "drop a message": Case("drop-messages", [*browse(), CTRL_D, Says("deleted permanently"), "y", Shows("1 message dropped"), ESC], loses=1),
    "edit a message": Case("edit-message", [*browse(), "e", Says("new body.*1 to work"), *SUBMIT, Shows("original is removed"), ESC]),
    "take all messages": Case("take-all", TAKE_ALL),
    "restore them": Case("restore-all", [*TAKE_ALL, "A", Says("are published"), "y", lambda shop: shop.place.wait("dead", DEAD_LETTERS)]),
    "tail": Case("tail", [*select("exchanges", "shop"), "m", Says("unroutable"), *SUBMIT, Shows("order.live"), ESC]),
    "tail a queue": Case("tail-queue", [*select("queues", "work"), "\x14", Says("work"), *SUBMIT, Shows("order.live"), ESC]),
    "publish to a full queue": Case("publish", [*select("queues", "dead"), "P", *SUBMIT, Says("drops 1 message"), *TICK, "y"], limit, loses=1),
    "bind": Case("bind", [*select("queues", "spare"), "b", "shop\trefund.*", Says("Bind spare"), *SUBMIT]),
    "unbind": Case("unbind", [*select("exchanges", "shop"), "\r", Shows(r"order\.\*"), DOWN, "x", Says("no longer go from shop to work"), "y"], cuts_off=True),
    "declare an exchange": Case("declare-exchange", [*select("exchanges", "shop"), "c", "new", Says("Declare an exchange"), *SUBMIT]),
    "delete an exchange": Case("delete-exchange", [*select("exchanges", "shop"), CTRL_D, Says("channels will be closed"), "y"], cuts_off=True),
    "set a limit": Case("set-policy", [":policies\r", "c", "limit\t\t", CLEAR, "^dead$\t\t\tmax-length=5", *SUBMIT, DROPS_15, *TICK, "y"], loses=15),
    "uncover a limit": Case("clear-policy", [*select("policies", "cover"), CTRL_D, DROPS_15, *TICK, "y"], hidden_limit, loses=15),
    "import a limit": Case("import-definitions", [":definitions\r", "O", "{folder}/definitions.json", *SUBMIT, Shows("Compared"), "A", DROPS_15, *TICK, "y", Shows("sent")],
                           definitions, loses=15),
    "fix a finding": Case("fix", [*select("audit", "work"), "r", Says("Sets the policy"), "y"]),
    "restart a link": Case("restart-link", [*select("federation-links", "events"), "r", BACKLOG_DELETED, *TICK, "y"], Shop.federate, loses=100),
    "restart a link that keeps its backlog": Case("restart-link", [*select("federation-links", "events"), "r", Says("may arrive twice"), "y"],
                                                  lambda shop: shop.federate(**{"resource-cleanup-mode": "never"})),
    "edit a link's policy": Case("edit-policy", [*select("policies", "federate"), "e", "\t\t\t\t", CLEAR, "7", *SUBMIT, BACKLOG_DELETED, *TICK, "y"], Shop.federate, loses=100),
    "clear a link's policy": Case("clear-policy", [*select("policies", "federate"), CTRL_D, BACKLOG_DELETED, *TICK, "y"], Shop.federate, loses=100),
    "edit an upstream": Case("edit-parameter", [*select("parameters", "far"), "e", '\x7f,"max-hops":2}', *SUBMIT, BACKLOG_DELETED, *TICK, "y"], Shop.federate, loses=100),
    "clear an upstream": Case("clear-parameter", [*select("parameters", "far"), CTRL_D, BACKLOG_DELETED, *TICK, "y"], Shop.federate, loses=100),
    "add a shovel": Case("add-parameter", [
        ":parameters\r", "c", 'new\tshovel\t\t{"src-uri":"amqp:///{name}","src-queue":"dead","dest-uri":"amqp:///{name}","dest-queue":"spare"}', *SUBMIT,
        Says("removes the messages from queue dead"), "y", lambda shop: shop.place.wait("spare", DEAD_LETTERS)]),
    "restart a shovel": Case("restart-shovel", [*select("shovels", "bridge"), "r", Says("may arrive twice"), "y"], Shop.shovel),
    "close a worker": Case("close-connection", [*select("connections", "worker"), "x", Says("are requeued"), "y"]),
    "close a worker with automatic acks": Case("close-connection", [*select("connections", "worker"), "x", Says("lost, not requeued"), *TICK, "y"],
                                               lambda shop: setattr(shop, "auto_ack", True), loses=True),
    "narrow a permission": Case("set-permission", [*PERMISSION, "e", "\t", CLEAR, "^amq", *SUBMIT, Says("no longer publish to shop"), "y", *RECONNECT], cuts_off=True),
    "clear a permission": Case("clear-permission", [*PERMISSION, CTRL_D, Says("may no longer publish"), "y", *RECONNECT], cuts_off=True),
    "set a topic permission": Case("set-topic-permission", [*PERMISSION, "#", "shop\t^refund", *SUBMIT, Says("may no longer publish"), "y", *RECONNECT], cuts_off=True),
    "clear a topic permission": Case("clear-topic-permission", [*PERMISSION, "x", Says("widens access"), "y"], topic_permission),
    "add a user": Case("add-user", [*select("users", "app-{name}"), "c", "{name}-new\tx\tx", Says("Add a user"), *SUBMIT]),
    "add a watcher": Case("add-watcher", [*select("users", "app-{name}"), "W", "{name}-new\tx\tx", Says("monitoring tag"), *SUBMIT]),
    "change a password": Case("edit-user", [*select("users", "app-{name}"), "e", "x\tx", Says("Edit user"), *SUBMIT]),
    "delete a user": Case("delete-user", [*select("users", "app-{name}"), CTRL_D, Says("broker closes (2|the) connections"), *TICK, "y"], cuts_off=True),
    "add a vhost": Case("add-vhost", [*select("vhosts", "{name}"), "c", "{name}-new", Says("Add a vhost"), *SUBMIT]),
    "edit a vhost": Case("edit-vhost", [*select("vhosts", "{name}"), "e", "\t\t ", *SUBMIT, Says("will fail .406.: dead, spare"), "y"]),
    "delete a vhost": Case("delete-vhost", [*select("vhosts", "{name}"), CTRL_D, Says("3 queues with"), Says("Also deleted: 1 exchange; any policies"),
                                            "{name}", *TICK, TabTo(r"\[ Delete \]"), "\r"], loses=True, cuts_off=True),
    "run a drill": Case("run-drill-here", [*select("drills", "acks"), "H", Says("warren.drill"), "y"]),
    "probe": Case("probe", ["7", "P", Says("Declares a quorum queue"), "y", Shows("confirmed"), "P", Says("stops publishing"), "y"]),
    "add a member": Case("add-replica", [*select("queues", "work"), "\r", "+", Says("Add a member"), *SUBMIT], nodes=3),
    "remove a member": Case("remove-replica", [*select("queues", "work"), "\r", "_", Says("survives fewer failures"), *SUBMIT], nodes=3),
    "spread the leaders": Case("rebalance", ["6", "B", Says("lead"), "y"], nodes=3),
}


def test_every_action_that_changes_a_broker_has_a_case():
    sources = "".join(file.read_text() for file in (HERE.parents[2] / "Sources/Console").rglob("*.swift"))
    actions = set(re.findall(r'name: "([a-z-]+)", defaultKeys:(?:(?!run:|name: ").)*isDangerous: true', sources, re.DOTALL))
    assert actions == {case.action for case in CASES.values()} | set(NOT_ON_RABBITMQ_4_3)


def has_statistics(shop):
    """Whether the broker reports the messages, the worker and the publisher.

    Without a count, a dialog asks for the name instead of "y". And it asks again if a figure appears while it is open.
    """
    place = shop.place
    queues = place.api("GET", "queues")
    if not all("messages" in queue for queue in queues):
        return False
    work = place.api("GET", "queues", "/work")
    publishes = place.api("GET", "exchanges", "/shop").get("message_stats", {}).get("publish_in_details", {})
    has_backlog = work["messages"] > 0 or shop.auto_ack
    return work["consumer_details"] and has_backlog and publishes.get("rate", 0) > 0


def act(case, shop):
    """Presses the keys, waits until the action log has every result, and returns what the dialogs said."""
    place, said = shop.place, []
    editor = "EDITOR=sed -i s/$/!/"
    with Console(place.folder, "env", "-u", "VISUAL", "LINES=40", "COLUMNS=120", editor, place.binary, "--context", place.vhost) as console:
        screen = Screen(console)

        def wait_for(pattern, read):
            return eventually(lambda: re.search(pattern, read()), pattern, seconds=40).string

        def is_logged():
            screen.lines()
            records = [json.loads(line) for log in place.folder.glob("warren/actions*") if log.is_file() for line in log.read_text().splitlines()]
            results = [record["outcome"] for record in records]
            assert not {"failed", "unknown"} & set(results), records
            return results and len(results) == 2 * results.count(results[0])

        try:
            wait_for("work", screen.text)
            for key in case.keys:
                if callable(key):
                    key(shop)
                    continue
                text = key.replace("{name}", place.vhost).replace("{folder}", str(place.folder))
                if isinstance(key, Says):
                    said.append(wait_for(text, screen.dialog))
                elif isinstance(key, Shows):
                    wait_for(text, screen.text)
                elif isinstance(key, TabTo):
                    eventually(lambda: re.search(text, screen.text()) or console.press("\t") is None, text, seconds=40)
                else:
                    console.press(text)
            eventually(is_logged, "the results", seconds=60)
        except TimeoutError as error:
            raise TimeoutError(f"{error}\n{screen.text()}") from None
    return " | ".join(said)


@pytest.mark.long
@pytest.mark.parametrize("release", ["4.3"], indirect=True)
@pytest.mark.parametrize("name", CASES)
def test_a_dialog_says_what_happens_to_the_messages(name, release, rabbitmq, new_rabbitmq, new_place, other_clients, request):
    case = CASES[name]
    broker = rabbitmq if case.nodes == 1 else new_rabbitmq(release, "--nodes", str(case.nodes)).start()
    shop = Shop(new_place(broker), new_place)
    for path in f"users/{shop.user}", f"users/{shop.place.vhost}-new", f"vhosts/{shop.place.vhost}-new":
        request.addfinalizer(lambda path=path: broker.api("DELETE", path))
    case.prepare(shop)
    with Worker(shop.uri, "work", seconds=0.5, auto_ack=shop.auto_ack) as worker:
        with Publisher(shop.uri, "shop", "order.live", pause=0.5) as publisher:
            eventually(lambda: has_statistics(shop), "the statistics")
            said = act(case, shop)
            # The clients go on for a while, so that a late effect shows.
            time.sleep(3)
            if case.cuts_off:
                # One error may be only the end of a connection.
                eventually(lambda: len(publisher.errors) > 1 or publisher.returned, "a refusal")
    in_queues, in_files = shop.remaining()
    found = collections.Counter(body.rstrip("!") for body in in_queues + [body.decode() for body in worker.processed])
    lost = (shop.sent | {body.decode() for body in publisher.confirmed}) - set(found) - in_files
    doubled = sum(found.values()) - len(found)
    print(f"\n{name}: {len(lost)} lost, {doubled} duplicated. It said: {said}")
    assert bool(lost) == bool(LOSS.search(said))
    assert lost if case.loses is True else len(lost) == case.loses
    assert not doubled or re.search("twice|requeued|broker closes", said)
    assert bool(publisher.errors or publisher.returned) == case.cuts_off, publisher.errors
