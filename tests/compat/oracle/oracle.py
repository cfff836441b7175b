#!/usr/bin/env python3
"""Sends the same random sequences of requests to Apache Kafka and to Skiff, and compares the responses. Reports in TAP."""

import argparse
import base64
import contextlib
import itertools
import queue
import random
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import sequence
import transcript
from client import Client
from comparison import Comparison, Difference, Diverged
from reach import Reach
from wire_peer import SCHEMA, Unready
from world import World

from broker import USERS, Broker

SEQUENCES_TO_JUDGE_REACH = 500


class Outcome(NamedTuple):
    seed: int
    steps: list[sequence.Step]  # those that ran
    comparison: Comparison
    difference: Difference | None = None
    has_diverged: bool = False


class Spaces:
    """Gives each sequence a new name space, and a user that no other has meanwhile."""

    def __init__(self, *brokers: Broker) -> None:
        self.brokers = brokers
        self.numbers = itertools.count(random.getrandbits(24))
        self.users: queue.SimpleQueue[str] = queue.SimpleQueue()
        for i in range(USERS):
            self.users.put(f"u{i:02}")
        for broker in brokers:
            broker.start_coordinators()

    @contextlib.contextmanager
    def clients(self) -> Iterator[list[Client]]:
        space, user = base64.b32encode(next(self.numbers).to_bytes(5)).decode()[3:] + "-", self.users.get()
        clients = [Client(broker, space, user) for broker in self.brokers]
        try:
            yield clients
        finally:
            try:
                for client in clients:
                    client.clean_up()
            finally:
                self.users.put(user)


class Oracle:
    def __init__(self, kafka: Broker, skiff: Broker) -> None:
        self.spaces = Spaces(kafka, skiff)
        theirs = kafka.versions()
        self.versions = {
            api: range(max(first, theirs[api][0], SCHEMA[api + "Request"].versions.first), min(last, theirs[api][1]) + 1)
            for api, (first, last) in skiff.versions().items()
            if api in theirs
        }

    def run(self, seed: int, steps: list[sequence.Step]) -> Outcome:
        with self.spaces.clients() as clients:
            comparison = Comparison(*clients)
            world = World(comparison, self.versions, seed)
            for count, step in enumerate(steps, 1):
                try:
                    step.run(world)
                except Diverged:
                    return Outcome(seed, steps[:count], comparison, has_diverged=True)
                except Difference as difference:
                    return Outcome(seed, steps[:count], comparison, difference)
                except (Unready, ValueError) as error:  # ValueError: a response that cannot be decoded
                    return Outcome(seed, steps[:count], comparison, Difference(comparison.history[-1].request.api, [str(error)]))
            return Outcome(seed, steps, comparison)

    def shrink(self, failure: Outcome, seconds: float) -> Outcome:
        deadline = time.monotonic() + seconds

        def still_fails(steps: list[sequence.Step]) -> bool:
            nonlocal failure
            if time.monotonic() > deadline:
                return False
            outcome = self.run(failure.seed, steps)
            if outcome.difference and outcome.difference.kind == failure.difference.kind:
                failure = outcome
            return failure is outcome

        sequence.shrink(failure.steps, still_fails)
        return failure


def report(name: str, problems: list[str]) -> bool:
    print(f"{'not ok' if problems else 'ok'} - {name}", *problems, sep="\n", flush=True)
    return not problems


def compare(options: argparse.Namespace) -> bool:
    oracle = Oracle(Broker("Kafka", options.kafka), Broker("Skiff", options.skiff))
    reach = Reach(oracle.versions)
    failures: dict[str, list[Outcome]] = {}
    with ThreadPoolExecutor(options.jobs) as pool:
        for outcome in pool.map(lambda seed: oracle.run(seed, sequence.draw(seed)), range(options.seed, options.seed + options.count)):
            reach.add(outcome.comparison, outcome.has_diverged)
            if outcome.difference:
                print(f"# seed {outcome.seed}: {str(outcome.difference).splitlines()[0]}", flush=True)
                failures.setdefault(outcome.difference.kind, []).append(outcome)
        shortest = [min(outcomes, key=lambda outcome: len(outcome.steps)) for outcomes in failures.values()]
        for seed, _, comparison, difference, _ in pool.map(lambda failure: oracle.shrink(failure, options.shrink_seconds), shortest):
            lines = [f"# {line}" for line in str(difference).splitlines()] + list(transcript.write(comparison.history, difference))
            report(f"{difference.kind}: {len(failures[difference.kind])} sequences, such as --seed {seed} --count 1", lines)
    print("\n".join(f"# {line}" for line in reach.lines()))
    is_same = report(f"{options.count} sequences get the same responses", [f"{len(failures)} kinds of differences"] if failures else [])
    return (options.count < SEQUENCES_TO_JUDGE_REACH or report("the run has reached enough", reach.gaps())) and is_same


def replay(options: argparse.Namespace) -> bool:
    spaces = Spaces(Broker("the broker", options.address))
    results = []
    for block in options.file.read_text().strip().split("\n\n"):
        lines = [line.strip() for line in block.splitlines()]
        steps = [line for line in lines if line.startswith(("<", ">"))]
        with spaces.clients() as (client,):
            problem = transcript.replay(steps, client) if steps else "it has no request"
        results.append(report(lines[0].lstrip("# ") if lines else str(options.file), [problem] if problem else []))
    return all(results)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    both = commands.add_parser("compare", help="run sequences on both brokers")
    both.add_argument("kafka", help="HOST:PORT")
    both.add_argument("skiff", help="HOST:PORT")
    both.add_argument("--seed", type=int, default=1, help="that of the first sequence")
    both.add_argument("--count", type=int, default=SEQUENCES_TO_JUDGE_REACH, help="how many sequences")
    both.add_argument("--jobs", type=int, default=20, help=f"how many at a time, up to {USERS}")
    both.add_argument("--shrink-seconds", type=float, default=60, help="the time to shrink each kind of difference")
    both.set_defaults(command=compare)
    one = commands.add_parser("replay", help="replay transcripts, separated by empty lines, on one broker")
    one.add_argument("address", help="HOST:PORT")
    one.add_argument("file", type=Path)
    one.set_defaults(command=replay)
    options = parser.parse_args()
    if options.command is compare and (options.count < 1 or not 1 <= options.jobs <= USERS):
        parser.error(f"give a --count of at least 1, and --jobs from 1 to {USERS}")
    return 0 if options.command(options) else 1


if __name__ == "__main__":
    sys.exit(main())
