#!/usr/bin/env python3
"""Real task frameworks on RabbitMQ 4.3, healthy and in trouble.

Needs the packages of requirements.txt, 3 GB of memory, and a throw-away node with rabbitmq_stream_management. Symfony is left out
without Debian's php-cli, php-amqp and php-symfony-{amqp-messenger,event-dispatcher,dependency-injection,error-handler}.
"""
from harness import healthy, main, trouble

CELERY = "celery -A with_celery worker -c 2"
DRAMATIQ = "dramatiq with_dramatiq -p 1"


@healthy("portal")
def celery_events_and_results(app):
    """A worker sends events that a monitor reads. The web process reads each rpc:// result and pings the workers now and then.
    Told by: every queue stays empty."""
    app.settings["conf"] = {"result_backend": "rpc://"}
    app.start(CELERY + " -E")
    app.start("celery -A with_celery events --dump")
    app.start("with_celery", read_results=True, ping=True)


@healthy("reminders")
def celery_quorum_countdown(app):
    """Every job has a countdown of ten minutes, waits in Celery's 28 delay queues, and runs on time.
    Told by: the queues that hold messages have a TTL and a dead-letter exchange."""
    app.settings["conf"] = {"task_default_queue_type": "quorum", "task_default_exchange_type": "topic",
                            "broker_transport_options": {"confirm_publish": True}}
    app.start(CELERY)
    app.start("with_celery", every=2, delay=600)


@healthy("feeds")
def celery_beat_batches(app):
    """Every three minutes beat starts 200 jobs, which are done in two. Events are on, gossip is off, and no monitor runs.
    Told by: the queue falls steadily to 0; celeryev is Celery's exchange for whoever wants to listen."""
    schedule = {"batch": {"task": "shop.plan_batch", "schedule": 180, "args": [200]}}
    app.start(CELERY + " -B -E --without-gossip --without-mingle", conf={"beat_schedule": schedule}, takes=1.2)


@healthy("surveys")
def dramatiq_delayed(app):
    """Every job is delayed by ten minutes, and runs on time. The worker holds it unacked in default.DQ meanwhile.
    Told by: Dramatiq's .DQ and .XQ beside the queue; nothing is ready."""
    app.start(DRAMATIQ)
    app.start("with_dramatiq", every=2, delay=600)


@healthy("quotes")
def faststream_requests(app):
    """Requests with direct reply-to. All are answered.
    Told by: as many acks as requests, and as many deliveries to the caller."""
    app.start("with_faststream work")
    app.start("with_faststream call")


@healthy("lab")
def kiwipy_long_tasks(app):
    """Calculations of twelve minutes, side by side, each unacked while it runs, as in AiiDA.
    Told by: nothing is ready, and the prefetch of 200 is far from full."""
    app.start("with_kiwipy work", takes=720)
    app.start("with_kiwipy send", every=30)


@healthy("bus")
def fedora_unwanted_topics(app):
    """A bus on which everything is announced. The one subscriber wants one topic of three, and gets all of it.
    Told by: a topic exchange whose unrouted share has always been the same."""
    app.start("with_fedora work")
    app.start("with_fedora send", topics=["build.done", "wiki.edit", "git.push"])


@healthy("boutique", needs="symfony")
def symfony_polls_and_retries(app):
    """The worker polls, so the queue has no consumer. One job in five fails once; Symfony publishes a copy and rejects the original.
    Every job is done. Told by: gets keep up; each reject has a publish to the exchange `delays` from the same channel."""
    app.start("with_symfony.php work", fault="flaky", each=5)
    app.start("with_symfony.php send")


@healthy("meters", needs="stream")
def rstream_keeps_up(app):
    """A reader at the end of a growing stream.
    Told by: offset_lag stays near 0."""
    app.start("with_rstream work")
    app.start("with_rstream send")


@trouble("crawler", "the worker is stuck", "celery")
def celery_pool_waits(app):
    """Both pool processes wait for a server without a timeout. The worker's heartbeats go on.
    Told by: a full prefetch, no acks, and ready grows."""
    app.start(CELERY, fault="wait")
    app.start("with_celery")


@trouble("mailer", "jobs go to a queue that no worker reads", "emails")
def celery_wrong_queue(app):
    """A new route sends every other job to `emails`; the worker listens to `email`.
    Told by: no consumer, and ready grows; a queue of almost the same name has an idle consumer."""
    app.start(CELERY + " -Q celery,email")
    app.start("with_celery", each=2, deploy={"queue": "emails"})


@trouble("images", "a job ends its process and is delivered again without end", "celery")
def celery_job_comes_back(app):
    """With acks_late and reject_on_worker_lost, one job ends its pool process every time. The others are done.
    Told by: steady redeliveries, and unacked is never 0."""
    app.start("celery -A with_celery worker -c 3", conf={"task_acks_late": True, "task_reject_on_worker_lost": True}, fault="exit", each=5000, since=60)
    app.start("with_celery")


@trouble("exports", "results pile up because nobody reads them", "*-*-*-*-*")
def celery_results_unread(app):
    """The backend is rpc:// and the web process never asks for a result. The remedy is ignore_result, not a consumer.
    Told by: a queue named by a UUID, with x-expires, grows by one for each job."""
    app.settings["conf"] = {"result_backend": "rpc://"}
    app.start(CELERY)
    app.start("with_celery")


@trouble("invoices", "jobs fail and are dead-lettered", "default", "default.XQ")
def dramatiq_retries_used_up(app):
    """One job in four fails three times, and ends in default.XQ, which deletes it after seven days.
    Told by: default.XQ grows."""
    app.start(DRAMATIQ, actor={"max_retries": 2, "min_backoff": 2000}, fault="raise", each=4)
    app.start("with_dramatiq")


@trouble("ledger", "every job fails and is retried", "default", "default.DQ")
def dramatiq_database_down(app):
    """The database is down. No job succeeds; each is acked and published again with a longer delay, 20 times by default.
    Told by: default.DQ gets as many messages as default acks, and grows; the traffic is a multiple of the sender's."""
    app.start(DRAMATIQ, fault="raise")
    app.start("with_dramatiq", every=2)


@trouble("checkout", "the handler raises, and every message is discarded", "orders")
def faststream_handler_raises(app):
    """The database is down, and FastStream rejects on an error. The queue is empty because every order is lost.
    Told by: deliveries without acks, unacked 0, and no dead-letter exchange."""
    app.start("with_faststream work", fault="raise")
    app.start("with_faststream send", every=3)


@trouble("stock", "all handlers are stuck", "orders")
def faststream_handlers_wait(app):
    """Every handler waits for a connection of an empty pool. There is no prefetch, so nothing is ever ready.
    Told by: acks stopped, and unacked grows."""
    app.start("with_faststream work", fault="wait")
    app.start("with_faststream send")


@trouble("packages", "the consumer ends on the same message at each restart", "builds")
def fedora_restart_loop(app):
    """The callback raises for one message. The consumer puts it back and exits, and is started again after 10 s.
    Told by: redeliveries rise without acks, although a consumer is hardly ever listed."""
    app.start("with_fedora work", supervised=True, fault="raise", each=5000, since=60)
    app.start("with_fedora send")


@trouble("sensors", "the stream's reader is stuck", "readings", needs="stream")
def rstream_reader_waits(app):
    """The handler waits for a lock in the database.
    Told by: the reader's offset stands still, and the stream grows."""
    app.start("with_rstream work", fault="wait")
    app.start("with_rstream send")


if __name__ == "__main__":
    main(__doc__)
