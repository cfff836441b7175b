"""Which program starts when. Scripts mostly wait, so several share a core; programs that compute take the CPU time that they leave."""

import math
import multiprocessing
import os
from collections.abc import Callable
from multiprocessing.connection import Connection, wait
from multiprocessing.process import BaseProcess
from pathlib import Path
from typing import NamedTuple, cast

from support.runner.program import Kind, Program
from support.runner.supervise import Outcome, supervise
from support.runner.times import Seconds


class Slots(NamedTuple):
    computing: int
    waiting: int


def sort_longest_first(programs: list[Program], known: dict[str, Seconds]) -> list[Program]:
    """Builds stay first and in their order. Then come the scripts that take most slots. A program that has never run may be long."""

    def length(program: Program) -> float:
        if program.kind is Kind.BUILD or program.text not in known:
            return math.inf
        return known[program.text].cpu if program.kind is Kind.COMPUTES else known[program.text].wall

    return sorted(programs, key=lambda program: (program.kind is not Kind.BUILD, -program.slots, -length(program)))


def is_built(program: Program, waiting: list[Program], running: list[Program]) -> bool:
    return program.needs not in waiting and program.needs not in running


def may_start(program: Program, waiting: list[Program], running: list[Program], slots: Slots) -> bool:
    if not is_built(program, waiting, running):
        return False
    kinds = [other.kind for other in running]
    if program.kind is Kind.ALONE:
        return not running and all(other.kind is Kind.ALONE for other in waiting)
    if program.kind is Kind.BUILD:
        return Kind.BUILD not in kinds
    if program.kind is Kind.COMPUTES:
        return kinds.count(Kind.COMPUTES) < slots.computing
    taken = sum(other.slots for other in running if other.kind is Kind.WAITS)
    if taken > 0 and taken + program.slots > slots.waiting:
        return False
    # No script overtakes one that waits for more slots, which would otherwise get them only at the end, when nothing fills the cores.
    return not any(other.kind is Kind.WAITS and other.slots > program.slots and is_built(other, waiting, running) for other in waiting)


def run_all(programs: list[Program], slots: Slots, limit: int, output: Path, on_end: Callable[[Program, Outcome], bool]) -> None:
    """Starts the programs in their order. `on_end` returns whether one has passed. What needs a failed build does not run, and fails."""
    waiting = list(programs)
    running: dict[Connection, tuple[Program, BaseProcess]] = {}
    context = multiprocessing.get_context("fork")
    try:
        while running or waiting:
            for program in list(waiting):
                if may_start(program, waiting, [other for other, _ in running.values()], slots):
                    waiting.remove(program)
                    receiver, sender = context.Pipe(duplex=False)
                    supervisor = context.Process(target=supervise, args=(program, limit, output, sender))
                    supervisor.start()
                    sender.close()
                    running[receiver] = program, supervisor
            for ready in cast(list[Connection], wait(running)):
                program, process = running.pop(ready)
                outcome = receive_outcome(ready)
                process.join()
                if not on_end(program, outcome):
                    for dependent in [other for other in waiting if other.needs is program]:
                        waiting.remove(dependent)
                        on_end(dependent, outcome_without_run("not run, since its build failed"))
    finally:
        for _, process in running.values():
            process.terminate()
        for _, process in running.values():
            process.join()


def outcome_without_run(trouble: str) -> Outcome:
    return Outcome(1, trouble, Seconds(0, 0), Path(os.devnull), Path(os.devnull))


def receive_outcome(receiver: Connection) -> Outcome:
    with receiver:
        try:
            return cast(Outcome, receiver.recv())
        except EOFError:
            return outcome_without_run("its supervising process was killed")
