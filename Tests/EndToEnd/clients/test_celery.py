"""Celery with a real worker. Results come back over AMQP (`rpc://`). compare.py runs this on both brokers."""

import contextlib
import subprocess
import sys
import time

import pytest

import jobs

RESULT_SECONDS = 60
COUNTDOWN_SECONDS = 7
on_both_queues = pytest.mark.parametrize("app", [jobs.quorum, jobs.classic], ids=lambda app: app.main)


@contextlib.contextmanager
def worker(app):
    command = [sys.executable, "-m", "celery", "--app", f"jobs:{app.main}", "worker", "--without-mingle"]
    with subprocess.Popen(command) as process:
        try:
            # The worker has declared its queues and exchanges when its first job is done.
            result(app.send_task("now"))
            yield
        finally:
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(RESULT_SECONDS)
            process.kill()


def result(job):
    return job.get(timeout=RESULT_SECONDS)


@on_both_queues
def test_results_and_errors_come_back(app):
    with worker(app):
        halves = [app.send_task("divide", [number, 2]) for number in range(100)]
        assert [result(job) for job in halves] == [number / 2 for number in range(100)]
        with pytest.raises(ZeroDivisionError):
            result(app.send_task("divide", [1, 0]))


@on_both_queues
def test_jobs_with_a_countdown_do_not_hold_up_an_immediate_job(app, record_property):
    """From a quorum queue the waiting jobs pass through queues with a time to live. From a classic queue they wait in
    the worker, which raises its prefetch for each. That works only with a global prefetch, and kombu asks for one only
    if the broker's name is RabbitMQ."""
    with worker(app):
        start = time.time()
        waiting = [app.send_task("now", countdown=COUNTDOWN_SECONDS) for _ in range(3)]
        immediate = result(app.send_task("now")) - start
        first = min(result(job) for job in waiting) - start
    record_property(
        f"{app.main} queue", f"the immediate job ran after {immediate:.1f} s, "
        f"the first with a countdown of {COUNTDOWN_SECONDS} s after {first:.1f} s")
    assert immediate < COUNTDOWN_SECONDS <= first


@pytest.mark.parametrize(
    "app, expected", [(jobs.quorum, [1, 9, 0, 5]), (jobs.prioritised, [9, 5, 1, 0])], ids=["quorum", "classic"])
def test_priorities_order_the_jobs_of_a_classic_queue_only(app, expected):
    """RabbitMQ 3.10's quorum queues take messages with a priority, and keep their order."""
    sent = {priority: app.send_task("now", priority=priority) for priority in [1, 9, 0, 5]}
    with worker(app):
        times = {priority: result(job) for priority, job in sent.items()}
    assert sorted(times, key=times.get) == expected
