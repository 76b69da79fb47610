"""Differences that test_fuzz.py has found, as it has shrunk them. All answers to all steps are compared."""

from bench import behaviour_in_own_vhost
from fuzzer.player import PATIENT_ROUNDS, Player
from fuzzer.steps import REPLY_QUEUE, step

QUORUM = {"x-queue-type": "quorum"}


def answers(bench, *steps):
    player = Player(bench.parameters, PATIENT_ROUNDS)
    try:
        found = [player.play(each) for each in steps]
    finally:
        player.clean_up()
    assert None not in found, f"the player has skipped {steps[found.index(None)]}"
    return found


@behaviour_in_own_vhost
def requeue_meets_length_limit_first(bench):
    """a message that is given back to a full queue is dropped, although a consumer could take it"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments={"x-max-length": 0}),
        step("A1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1"]),
        step("A1", "basic.reject", held=0, requeue=True),
        step("B1", "basic.publish", routing_key="q1", bodies=["m2"]),
        step("A1", "basic.recover", requeue=True))


@behaviour_in_own_vhost
def requeue_at_close_keeps_length_limit(bench):
    """the messages of a closed connection meet the length limit together, before another consumer gets one"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments={"x-max-length": 1}),
        step("B1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("A1", "basic.consume", queue="q1", consumer_tag="c2"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1", "m2", "m3"]),
        step("B1", "connection.close"))


@behaviour_in_own_vhost
def full_queue_refuses_before_it_delivers(bench):
    """with reject-publish a message that does not fit is refused, although a consumer could take it"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments={"x-max-length": 0, "x-overflow": "reject-publish"}),
        step("A1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("B1", "confirm.select"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1"]))


@behaviour_in_own_vhost
def quorum_first_delivery_has_no_count(bench):
    """a quorum queue adds x-delivery-count to a delivery only when the message has come back"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", durable=True, arguments=QUORUM),
        step("A1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1"]),
        step("A1", "basic.reject", held=0, requeue=True))


@behaviour_in_own_vhost
def redeclare_compares_before_it_checks(bench):
    """the arguments of a queue that exists are only compared, and only those that its type knows"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1"),
        step("A1", "queue.declare", queue="q1", arguments={"x-delivery-limit": 5}),
        step("A1", "queue.declare", queue="q1", arguments={"x-max-length": -1}))


@behaviour_in_own_vhost
def commit_finds_queue_by_name(bench):
    """a queue that is deleted and declared again between a publish and its commit gets the message"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1"),
        step("B1", "tx.select"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1"]),
        step("A1", "queue.delete", queue="q1"),
        step("A1", "queue.declare", queue="q1"),
        step("B1", "tx.commit"))


@behaviour_in_own_vhost
def get_counts_after_expiry(bench):
    """the count in basic.get-ok leaves out the expired messages right behind the one that is fetched"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1"),
        step("A1", "basic.publish", routing_key="q1", bodies=["m1"]),
        step("A1", "basic.publish", routing_key="q1", bodies=["m2"], expiration="0"),
        step("A1", "basic.get", queue="q1"))


@behaviour_in_own_vhost
def own_prefetch_ends_global_prefetch(bench):
    """basic.qos without global takes away the channel's global prefetch"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1"),
        step("A1", "basic.publish", routing_key="q1", bodies=["m1", "m2", "m3"]),
        step("A1", "basic.qos", prefetch_count=1, global_qos=True),
        step("A1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("A1", "basic.qos", prefetch_count=2))


@behaviour_in_own_vhost
def reply_consumer_with_acks_is_refused_first(bench):
    """a second consumer of direct replies that wants to acknowledge is refused for the acknowledgements"""
    return answers(
        bench,
        step("A1", "basic.consume", queue=REPLY_QUEUE, consumer_tag="r1", no_ack=True),
        step("A1", "basic.consume", queue=REPLY_QUEUE, consumer_tag="r2"))


@behaviour_in_own_vhost
def leader_locator_is_compared(bench):
    """a quorum queue cannot be declared again with another x-queue-leader-locator"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", durable=True, arguments=QUORUM),
        step("A1", "queue.declare", queue="q1", durable=True, arguments={**QUORUM, "x-queue-leader-locator": "balanced"}))


@behaviour_in_own_vhost
def foreign_argument_is_refused_by_name(bench):
    """a quorum queue refuses an argument of classic queues without looking at its value"""
    return answers(
        bench, step("A1", "queue.declare", queue="q1", durable=True, arguments={**QUORUM, "x-max-priority": "5"}))


@behaviour_in_own_vhost
def dead_letter_reaches_idle_consumer_of_full_queue(bench):
    """a queue without room passes on to its consumer both a message and the dead letter that this message causes"""
    dying = {"x-max-length": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q2"}
    found = answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments=dying),
        step("A1", "queue.declare", queue="q2", arguments={"x-max-length": 0}),
        step("A1", "queue.bind", exchange="amq.fanout", queue="q1"),
        step("A1", "queue.bind", exchange="amq.fanout", queue="q2"),
        step("A1", "basic.consume", queue="q2", consumer_tag="c1"),
        step("B1", "basic.publish", exchange="amq.fanout", bodies=["m1"]))
    # In RabbitMQ the two race.
    return sorted(found[-1])


@behaviour_in_own_vhost
def expired_message_reaches_idle_consumer_of_full_queue(bench):
    """a queue without room passes on to its consumer a message that has expired behind a delivered one"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments={"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q2"}),
        step("A1", "queue.declare", queue="q2", arguments={"x-max-length": 0}),
        step("A1", "basic.publish", routing_key="q1", bodies=["m1"]),
        step("A1", "basic.publish", routing_key="q1", bodies=["m2"], expiration="0"),
        step("A2", "basic.consume", queue="q2", consumer_tag="c1"),
        step("A1", "basic.consume", queue="q1", consumer_tag="c2"))


@behaviour_in_own_vhost
def message_comes_before_its_dead_letter(bench):
    """a queue gets a message before the dead letter that another queue makes by refusing it"""
    refusing = {
        "x-max-length": 0, "x-overflow": "reject-publish-dlx", "x-dead-letter-exchange": "",
        "x-dead-letter-routing-key": "q2"}
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments=refusing),
        step("A1", "queue.declare", queue="q2"),
        step("A1", "basic.consume", queue="q2", consumer_tag="c1"),
        step("B1", "basic.publish", routing_key="q2", bodies=["m1"], headers={"CC": ["q1"]}))


@behaviour_in_own_vhost
def burst_stops_at_limit(bench):
    """publishes that come in one write are refused at the length limit, though a consumer takes the first"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments={"x-max-length": 1, "x-overflow": "reject-publish"}),
        step("A2", "basic.qos", prefetch_count=1),
        step("A2", "basic.consume", queue="q1", consumer_tag="c1"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1", "m2", "m3"]))


@behaviour_in_own_vhost
def earlier_requeue_drops_no_new_message(bench):
    """a queue without room that has dropped a requeued message passes a later one on to a new consumer"""
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments={"x-max-length": 0}),
        step("A1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1"]),
        step("A1", "channel.close"),
        step("A2", "basic.consume", queue="q1", consumer_tag="c2"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m2"]))


@behaviour_in_own_vhost
def burst_beyond_limit_reaches_consumer(bench):
    """a consumer gets all messages of one write, though they have no time to live and exceed the queue's limit"""
    arguments = {"x-max-length": 2, "x-overflow": "reject-publish", "x-message-ttl": 0}
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments=arguments),
        step("A1", "basic.consume", queue="q1", consumer_tag="c1"),
        step("B1", "basic.publish", routing_key="q1", bodies=["m1", "m2", "m3", "m4", "m5"]))


@behaviour_in_own_vhost
def burst_without_consumer_leaves_room(bench):
    """messages of one write that have no time to live expire one by one, and a queue with a limit refuses none"""
    arguments = {
        "x-max-length": 1, "x-overflow": "reject-publish", "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "q2"}
    return answers(
        bench,
        step("A1", "queue.declare", queue="q1", arguments=arguments),
        step("A1", "queue.declare", queue="q2"),
        step("B1", "confirm.select"),
        step("B1", "basic.publish", routing_key="q1", expiration="0", bodies=["m1", "m2", "m3", "m4", "m5"]))
