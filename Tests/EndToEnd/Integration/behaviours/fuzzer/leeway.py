"""All that the fuzzer does not compare, each with its reason. Everything else must be equal on both brokers.

A rule takes a step's method and fields, its `Channel` and the `Player`. The player skips the step if a rule is true. So
the rules also hold for a sequence that was shrunk.

A rule is for RabbitMQ's chance, or for a difference that Warren wants. It must not hide a gap of Warren's: the fuzzer prints
how many steps each rule took out, and `--without-rule NAME` shows what they would have found.
"""

import re

from fuzzer.steps import REPLY_ADDRESS, REPLY_QUEUE

RULES = {}

# Text that a broker makes up, and what stands for it.
MADE_UP = [
    (r"amq\.gen-[\w-]+", "amq.gen-*"),
    (re.escape(REPLY_QUEUE) + r"\.[\w+/=.-]+", REPLY_ADDRESS),
    (r"datetime\.datetime\([^)]*\)", "TIME"),
]


def normalised(lines, player):
    # RabbitMQ counts each unacknowledged basic.get, and each cancelled consumer that holds a message, as a consumer of a
    # quorum queue. Warren counts the consumers.
    consumer_counts = [
        (rf'(queue="{name}" message_count=\d+) consumer_count=\d+', r"\1")
        for name, queue in player.queues.items() if is_quorum(queue.arguments)]
    for pattern, replacement in MADE_UP + consumer_counts:
        lines = [re.sub(pattern, replacement, line) for line in lines]
    return lines


def is_next_tag(tag, channel):
    """Delivery tags count up by one. But in RabbitMQ a direct reply does not use up its tag."""
    return tag == channel.last_tag + 1 or tag == channel.last_tag and channel.last_was_reply


def rules_against(method, fields, channel, player):
    """The names of the rules that take this step out."""
    return [name for name, applies in RULES.items() if applies(method, fields, channel, player)]


def rule(function):
    RULES[function.__name__] = function
    return function


def is_quorum(arguments):
    return arguments.get("x-queue-type") == "quorum"


def is_limited(arguments):
    return "x-max-length" in arguments or "x-max-length-bytes" in arguments


def refuses_when_full(arguments):
    return is_limited(arguments) and arguments.get("x-overflow", "").startswith("reject-publish")


def keys_of(fields):
    """All routing keys of a publish."""
    headers = fields.get("headers", {})
    return {fields.get("routing_key", ""), *headers.get("CC", []), *headers.get("BCC", [])}


def arguments_of(fields, channel, player):
    """The arguments of the queue that a step names, if it exists."""
    queue = player.queues.get(channel.queue_name(fields))
    return queue.arguments if queue else {}


# Where RabbitMQ's answer is chance

@rule
def queues_race_for_global_prefetch(method, fields, channel, player):
    """RabbitMQ's queues are processes. Any of them may get a channel's last free place."""
    queues = {consumer["queue"] for consumer in channel.consumers.values()}
    if method == "basic.consume":
        return channel.has_global_prefetch and queues - {channel.queue_name(fields)}
    return method == "basic.qos" and fields.get("global_qos") and len(queues) > 1


@rule
def reject_races_with_global_prefetch(method, fields, channel, player):
    """A queue of RabbitMQ hears from two processes that a message is back and that its channel has a free place. Their
    order decides which message takes the place, and which consumer is next. A dead letter may come back too."""
    has_dead_letters = any("x-dead-letter-exchange" in queue.arguments for queue in player.queues.values())
    return channel.has_global_prefetch and "requeue" in fields and (fields["requeue"] or has_dead_letters)


@rule
def channels_race_to_end(method, fields, channel, player):
    """The channels of a connection end side by side. One may get the messages that another gives back."""
    busy = [each for each in player.channels.values() if each.wire is channel.wire and (each.consumers or each.held)]
    return method == "connection.close" and len(busy) > 1


@rule
def quorum_queue_expires_by_timer(method, fields, channel, player):
    """A classic queue drops a message with no time to live at once. A quorum queue does it a moment later."""
    return fields.get("expiration") == "0" and any(is_quorum(queue.arguments) for queue in player.queues.values())


@rule
def quorum_queue_refuses_late(method, fields, channel, player):
    """RabbitMQ's quorum queue takes messages beyond its limit until the publishers have heard that it is full. Warren's
    keeps the limit."""
    return method == "queue.declare" and is_quorum(fields.get("arguments", {})) and refuses_when_full(fields["arguments"])


@rule
def refused_message_races_with_the_next(method, fields, channel, player):
    """The dead letter of a refused message and the next message of the same write reach a third queue in any order."""
    refuses = any(queue.arguments.get("x-overflow") == "reject-publish-dlx" for queue in player.queues.values())
    return refuses and len(fields.get("bodies", [])) > 1 and (fields.get("exchange") or fields.get("headers"))


@rule
def message_races_with_its_dead_letter(method, fields, channel, player):
    """A quorum queue may get the dead letter that another queue makes of a message before the message itself."""
    queues = [queue.arguments for queue in player.queues.values()]
    dies_at_once = any(arguments.get("x-max-length") == 0 and "x-dead-letter-exchange" in arguments for arguments in queues)
    has_several_queues = method == "basic.publish" and (fields.get("exchange") or fields.get("headers"))
    return has_several_queues and dies_at_once and any(map(is_quorum, queues))


@rule
def automatic_acks_race_with_limit(method, fields, channel, player):
    """RabbitMQ's quorum queues apply the prefetch to automatic acks too, so their limit may drop what waits meanwhile."""
    arguments = arguments_of(fields, channel, player) if method == "basic.consume" else {}
    return fields.get("no_ack") and channel.prefetch and is_quorum(arguments) and is_limited(arguments)


# Where Warren differs on purpose

@rule
def commit_cannot_be_refused(method, fields, channel, player):
    """Warren commits into a full queue with reject-publish (docs/broker.md). RabbitMQ commits a part, and says so."""
    publishes = method == "tx.commit" and "basic.publish" in channel.uncommitted_methods
    return publishes and any(refuses_when_full(queue.arguments) for queue in player.queues.values())


@rule
def commit_is_one_change(method, fields, channel, player):
    """RabbitMQ delivers the messages that a commit publishes before it takes back those that the commit rejects. Warren
    does both, and then delivers in the queue's order."""
    methods = channel.uncommitted_methods
    return method == "tx.commit" and "basic.publish" in methods and methods & {"basic.nack", "basic.reject"}


@rule
def commit_keeps_order_of_rejects(method, fields, channel, player):
    """RabbitMQ dead-letters the messages that a commit rejects in the order of their tags, Warren in the client's order."""
    tags = [held.tag for held in channel.uncommitted]
    return method == "tx.commit" and tags != sorted(tags) and channel.uncommitted_methods & {"basic.nack", "basic.reject"}


@rule
def dead_letter_comes_back_at_once(method, fields, channel, player):
    """A dead letter that goes back to its own queue is there before the next delivery in Warren, and after it in
    RabbitMQ. With priorities it may overtake."""
    arguments = fields.get("arguments", {})
    return method == "queue.declare" and {"x-max-priority", "x-dead-letter-exchange"} <= set(arguments) and (
        arguments.get("x-dead-letter-routing-key", fields.get("queue")) == fields.get("queue"))


@rule
def global_prefetch_counts_deliveries(method, fields, channel, player):
    """A new global prefetch of RabbitMQ counts the messages held from basic.get, and overlooks the deliveries that an
    open transaction has settled. Warren always counts the unacknowledged deliveries to consumers."""
    is_miscounted = channel.uncommitted or any(not held.consumer for held in channel.held)
    return method == "basic.qos" and fields.get("global_qos") and is_miscounted


@rule
def transaction_routes_at_the_publish(method, fields, channel, player):
    """Through the default exchange, RabbitMQ also reaches a queue that is declared between the publish and the commit."""
    if method != "basic.publish" or not channel.is_transactional or fields.get("exchange"):
        return False
    return any(re.fullmatch(r"q\d", key) for key in keys_of(fields) - set(player.queues))


@rule
def direct_reply_waits_for_commit(method, fields, channel, player):
    """RabbitMQ sends a direct reply at once, also in a transaction. Warren sends it at the commit."""
    return channel.is_transactional and method == "basic.publish" and any(key.startswith(REPLY_QUEUE) for key in keys_of(fields))


@rule
def auto_delete_queue_takes_messages_back(method, fields, channel, player):
    """When the last consumer's channel closes, RabbitMQ deletes the queue at once. Warren first takes back the held
    messages, and dead-letters those beyond a limit."""
    queue = player.queues.get(channel.queue_name(fields)) if method in ("basic.consume", "basic.get") else None
    is_held = queue and queue.is_auto_delete and not fields.get("no_ack")
    return is_held and "x-dead-letter-exchange" in queue.arguments and is_limited(queue.arguments)


@rule
def priority_queue_expires_at_once(method, fields, channel, player):
    """A message with no time to live may overtake others. RabbitMQ then keeps it at the head; Warren drops it."""
    queues = [queue.arguments for queue in player.queues.values() if "x-max-priority" in queue.arguments]
    return queues and fields.get("priority") and fields.get("expiration") == "0"


@rule
def expired_and_surplus(method, fields, channel, player):
    """A message with no time to live in a queue without room dies of either. RabbitMQ always names the length."""
    arguments = fields.get("arguments", {})
    may_lack_room = arguments.get("x-max-length") == 0 or "x-max-length-bytes" in arguments
    return arguments.get("x-message-ttl") == 0 and may_lack_room and "x-dead-letter-exchange" in arguments


@rule
def lazy_queue_keeps_expiration(method, fields, channel, player):
    """The dead letters of RabbitMQ's lazy queues lack `original-expiration`; see `findings`."""
    arguments = fields.get("arguments", {})
    return arguments.get("x-queue-mode") == "lazy" and "x-dead-letter-exchange" in arguments


@rule
def successor_begins_at_once(method, fields, channel, player):
    """When the single active consumer of a classic queue is cancelled, Warren gives the waiting messages to the next one.
    RabbitMQ leaves them until something else happens in the queue."""
    consumer = channel.consumers.get(fields.get("consumer_tag")) if method == "basic.cancel" else None
    queue = consumer and player.queues.get(consumer["queue"])
    if not queue or not queue.arguments.get("x-single-active-consumer") or is_quorum(queue.arguments):
        return False
    return sum(each["queue"] == consumer["queue"] for other in player.channels.values() for each in other.consumers.values()) > 1


@rule
def consumers_give_back_one_by_one(method, fields, channel, player):
    """RabbitMQ takes back the messages of a channel's consumers one consumer after the other. Warren takes them back in
    the queue's order. Quorum queues differ also when the channel closes, which any step may cause."""
    if method in ("basic.consume", "basic.get"):
        name = channel.queue_name(fields)
        others = {held.consumer for held in channel.held + channel.uncommitted if held.queue == name}
        others |= {tag for tag, consumer in channel.consumers.items() if consumer["queue"] == name}
        return is_quorum(arguments_of(fields, channel, player)) and others - {fields.get("consumer_tag", "")}
    if method == "basic.recover" or method == "basic.nack" and fields.get("multiple"):
        sources = {(held.queue, held.consumer) for held in channel.held}
        return len(sources) > len({queue for queue, _ in sources})
    return False


@rule
def quorum_queue_has_exclusive_consumers(method, fields, channel, player):
    """RabbitMQ ignores `exclusive` for a consumer of a quorum queue. Warren obeys it."""
    return method == "basic.consume" and fields.get("exclusive") and is_quorum(arguments_of(fields, channel, player))


@rule
def quorum_queue_drops_oldest_first(method, fields, channel, player):
    """When one message pushes several out of a quorum queue, RabbitMQ dead-letters them in reverse order."""
    arguments = fields.get("arguments", {})
    return is_quorum(arguments) and {"x-max-length-bytes", "x-dead-letter-exchange"} <= set(arguments)


@rule
def quorum_queue_takes_several_back(method, fields, channel, player):
    """When several messages come back to a quorum queue with a length limit, the two drop different ones."""
    queues = [player.queues[held.queue].arguments for held in channel.held if held.queue in player.queues]
    is_limited_quorum = sum(is_quorum(arguments) and is_limited(arguments) for arguments in queues) > 1
    return is_limited_quorum and (method == "basic.recover" or method == "basic.nack" and fields.get("multiple"))


@rule
def delivery_limit_keeps_prefetch(method, fields, channel, player):
    """For each message that exceeds its delivery limit, RabbitMQ gives the consumer one message more than its prefetch."""
    return method == "basic.consume" and channel.prefetch and "x-delivery-limit" in arguments_of(fields, channel, player)


@rule
def classic_queue_takes_leader_locator(method, fields, channel, player):
    """RabbitMQ 3.10 refuses `x-queue-leader-locator` for a classic queue. Warren takes it, as RabbitMQ 4 does."""
    arguments = fields.get("arguments", {})
    return "x-queue-leader-locator" in arguments and not is_quorum(arguments)
