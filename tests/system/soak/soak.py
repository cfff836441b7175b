"""The schedule of the soak and its verdict. soak.sh runs it; README.md describes it."""

import argparse
import glob
import random
import sys
import time
from collections.abc import Callable

import faults
import rig
import samples
from processes import Machine, Problem, Site, Verifier, wait_for
from sampler import Sampler

REST_S = 15


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="soak.sh")
    parser.add_argument("--minutes", type=int, default=120, help="the length of the run, 4 to 1440 (default 120)")
    parser.add_argument("--interval", type=int, default=60, help="seconds from one fault to the next, 5 to 120 (default 60)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="draws the faults (default: random)")
    for name in ("--tsan", "--subnet"):
        parser.add_argument(name, help=argparse.SUPPRESS)
    parser.add_argument("--namespaces", nargs=3, help=argparse.SUPPRESS)
    options = parser.parse_args(sys.argv[1:])
    if not (4 <= options.minutes <= 1440 and 5 <= options.interval <= 120):
        parser.error(f"--minutes {options.minutes} --interval {options.interval}: give 4 to 1440 minutes and 5 to 120 seconds")
    options.rounds = options.minutes * 60 // options.interval
    if options.rounds < 24:
        parser.error(f"that makes {options.rounds} faults, and the phases need 24: raise --minutes or lower --interval")
    return options


class Soak:
    def __init__(self, options: argparse.Namespace, cluster: Site, verifier: Verifier) -> None:
        self.options, self.cluster, self.verifier = options, cluster, verifier
        self.random = random.Random(options.seed)
        self.spared = self.random.choice(cluster.nodes)
        self.sampler = Sampler(cluster, self.spared)
        self.round = 0
        self.round_end = 0.0
        self.kinds: list[faults.Fault] = []
        self.undrawn: list[faults.Fault] = []

    def step(self, name: str, action: Callable[[], object]) -> None:
        """Does something to the cluster, which must then recover and take writes."""
        name, began = f"{time.strftime('%T')} {name}", time.monotonic()
        try:
            action()
            self.cluster.recover()
            self.cluster.await_writes()
        except (Problem, OSError) as problem:
            rig.check(name, False, problem)
            self.restore_health()
        else:
            rig.check(f"{name}; healthy after {time.monotonic() - began:.0f} s", True)

    def restore_health(self) -> None:
        """A fault on top of another could lose records within the guarantees. So the run ends if not even a restart helps."""
        try:
            self.cluster.require_health()
        except Problem:
            print("# restarting all nodes in order to go on")
            for node in self.cluster.nodes:
                node.stop()
            self.cluster.recover()
        self.cluster.await_writes()

    def begin_phase(self, name: str, kinds: list[faults.Fault]) -> None:
        print(f"# {time.strftime('%T')} phase {name}")
        self.sampler.phase, self.kinds, self.undrawn, self.round_end = name, kinds, [], time.monotonic()

    def draw_node(self, fault: faults.Fault, controller: Machine) -> Machine:
        node = self.random.choice([*self.cluster.nodes, controller])
        if self.sampler.phase == "last":
            if fault is faults.kill_others:
                return self.spared
            if fault in faults.RESETTING and node is self.spared:
                return self.cluster.nodes[node.id - 1]
        return node

    def run_round(self) -> None:
        """Every kind of fault is drawn once before any is repeated."""
        self.undrawn = self.undrawn or self.random.sample(self.kinds, len(self.kinds))
        fault, controller = self.undrawn.pop(), self.cluster.controller()
        target = faults.Target(self.cluster, self.draw_node(fault, controller), self.random.uniform(0.02, 0.6) * self.options.interval)
        self.round += 1
        details = f"{target.node.name}, {target.seconds:.0f} s, controller {controller.name}"
        self.step(f"round {self.round}: {fault.__name__} ({details})", lambda: fault(target))
        self.round_end += self.options.interval
        time.sleep(max(0, self.round_end - time.monotonic()))

    def run_phase(self, name: str, kinds: list[faults.Fault], rounds: int) -> None:
        self.begin_phase(name, kinds)
        for done in range(rounds):
            if name == "last" and done in (rounds * 3 // 8, rounds * 7 // 8):
                self.step("the load pauses", self.pause_load)
            self.run_round()

    def pause_load(self) -> None:
        """Lets the sampler see the heap of the spared node without requests and cached records."""

        def require_empty_cache() -> None:
            if cached := self.spared.metrics()["tier_cache_bytes"]:
                raise Problem(f"{self.spared.name} still caches {cached:.0f} bytes")

        with faults.paused(self.verifier.process):
            wait_for(require_empty_cache)
            time.sleep(REST_S)

    def roll(self, name: str, kinds: list[faults.Fault], server: str) -> None:
        """A rolling restart into another program, with a fault after each node."""
        self.begin_phase(name, kinds)
        for node in self.random.sample(self.cluster.nodes, 3):
            node.server = server
            self.step(f"{node.name} restarts as {server}", node.stop)
            self.run_round()

    def run(self) -> None:
        rounds = self.options.rounds
        self.cluster.await_writes()
        self.cluster.retain_by_size()
        self.run_phase("tsan", faults.ALL, rounds * 2 // 5)
        self.roll("restart", faults.ALL, rig.SERVER)
        self.run_phase("last", faults.SPARING, rounds - self.round)


def main() -> None:
    options = parse_options()
    print(f"# make soak SOAK='--minutes {options.minutes} --interval {options.interval} --seed {options.seed}'; files in {rig.WORK}")
    cluster = Site(options.subnet, options.namespaces, options.tsan)
    cluster.recover()
    verifier = Verifier(cluster)
    soak = Soak(options, cluster, verifier)
    rig.write("samples.jsonl", "")
    soak.sampler.start()
    try:
        soak.run()
    except Problem as problem:
        rig.check(f"the run can go on after round {soak.round}", False, problem)
    soak.sampler.finish()
    verifier.finish()
    for node in cluster.nodes:
        node.stop()
    reports = glob.glob("*.tsan.*")
    rig.check("the thread sanitizer reports nothing", not reports, "\n".join(f"{path}:\n{rig.read(path)[:4000]}" for path in reports))
    for is_good, text in samples.judge(samples.load("samples.jsonl")):
        rig.check(text, is_good)
    print(f"# {time.strftime('%T')} the soak is over: {soak.round} faults, {len(rig.failures)} failed checks")
    rig.finish()


main()
