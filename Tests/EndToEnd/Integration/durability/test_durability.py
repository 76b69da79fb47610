"""Ends the broker again and again under load, and looks whether all is there that was confirmed. In a cluster mostly single
nodes are hurt. Faults in capitals fail the test; `-s` prints the others."""
import time

import pytest

from brokers import preload
from lanes import BROKEN, Load, lanes_for_cluster, lanes_for_one_node


class Durability:
    """With the library `power_loss`, some kills take what was not synced."""

    def __init__(self, broker, nodes, seed, power_loss):
        self.broker, self.nodes, self.power_loss = broker, nodes, power_loss
        self.load = Load(broker, seed)
        self.random, self.counts = self.load.random, self.load.counts
        self.lanes = (lanes_for_one_node if nodes == 1 else lanes_for_cluster)(self.load)

    def start(self):
        self.loses_power = self.power_loss and self.random.random() < 0.4
        self.broker.start({**self.power_loss, "WARREN_POWERLOSS_SEED": self.random.getrandbits(60)} if self.loses_power else {})

    def end_and_start(self):
        last_durable = self.load.last_durable
        if self.loses_power or self.random.random() < 0.8:
            self.broker.kill()
            self.counts["power losses" if self.loses_power else "kills"] += 1
        else:
            self.broker.stop()
            self.counts["orderly ends"] += 1
        # Only now: a client that connects while the broker stops belongs to the run that ends.
        self.load.ends.append(last_durable)
        self.start()

    def fault_api(self, node, fault):
        body = {"node": self.broker.node_name(node), "fault": fault}
        for asked in ((node + 1) % 3, (node + 2) % 3, node):
            try:
                if self.broker.api("POST", "warren/faults", body, asked)[0] < 300:
                    return
            except OSError:
                pass
        self.counts["faults refused"] += 1

    def hurt_a_node(self):
        node = self.random.randrange(3)
        fault, mends = self.random.choice([("crash", "restart"), ("power-loss", "restart"), ("isolate", "heal"),
                                           ("pause", "resume"), ("restart", None)])
        self.fault_api(node, fault)
        self.counts["nodes hurt"] += 1
        time.sleep(self.random.choice((0.1, 1, 4)) * self.random.random())
        if mends:
            self.fault_api(node, mends)
        time.sleep(self.random.choice((0.5, 2)) * self.random.random())

    def audit(self):
        self.load.pause.set()
        end = time.monotonic() + 40
        while self.load.clients and time.monotonic() < end:
            time.sleep(0.05)
        time.sleep(1 if self.nodes == 1 else 3)
        for lane in self.lanes:
            try:
                lane.audit()
            except BROKEN as error:
                self.load.fault("NO AUDIT POSSIBLE", lane.queue, repr(error))
        self.counts["audits"] += 1
        self.load.pause.clear()

    def run(self, minutes):
        self.start()
        for lane in self.lanes:
            lane.start()
        time.sleep(2)
        end, rounds = time.monotonic() + minutes * 60, 0
        while time.monotonic() < end:
            rounds += 1
            if self.nodes == 1 or self.random.random() < 0.15:
                time.sleep(self.random.choice((0.05, 0.3, 1, 2, 4)) * self.random.random())
                assert self.broker.is_running()
                self.end_and_start()
            else:
                self.hurt_a_node()
                assert self.broker.is_running()
            if rounds % 10 == 0:
                self.audit()
        self.audit()


@pytest.mark.release
@pytest.mark.parametrize("loss", ["kill", "power"])
@pytest.mark.parametrize("nodes", [1, 3], ids=["alone", "cluster"])
def test_all_that_was_confirmed_survives_many_ends_under_load(new_warren, nodes, loss, seed, tmp_path, pytestconfig):
    broker = new_warren("--memory-limit", 256, *(["--nodes", 3, "--faults"] if nodes == 3 else []))
    test = Durability(broker, nodes, seed, preload("powerloss", tmp_path) if loss == "power" else None)
    try:
        test.run(pytestconfig.option.minutes or 1)
    finally:
        test.load.stop.set()
        print("counts", dict(test.counts), "faults", dict(test.load.faults))
    assert [kind for kind in test.load.faults if kind.isupper() or kind.startswith("LOST")] == []
    assert test.counts["audited"] > 0
