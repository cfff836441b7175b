"""Runs one program under a process that adopts the nodes which the program starts, counts their CPU time, and ends those that are left."""

import contextlib
import ctypes
import os
import resource
import signal
import sys
import time
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path

from support.runner.program import Kind, Program
from support.runner.times import Seconds

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
SECONDS_TO_CLEAN_UP = 20
BUILD_LIMIT_SECONDS = 3600  # on top of the limit of the scripts, which may leave a build no CPU time
STOP_SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}


@dataclass(frozen=True)
class Outcome:
    status: int  # negative: the signal that ended it
    trouble: str  # why it did not run to its end, or empty
    seconds: Seconds
    log: Path
    tap: Path


def environment_of(program: Program, limit: int, tap: Path) -> dict[str, str]:
    # Scripts call Python thousands of times, and a version manager's wrapper takes longer to start than Python itself.
    path = os.path.dirname(sys.executable) + os.pathsep + os.environ.get("PATH", os.defpath)
    libcheck = {"CK_TAP_LOG_FILE_NAME": str(tap.resolve()), "CK_DEFAULT_TIMEOUT": str(limit * 9 // 10)}
    return {**os.environ, "PATH": path, "SKIFF_CORES": "1", "TEST_SUFFIX": program.folder_suffix, **libcheck, **program.variables}


def start(program: Program, environment: dict[str, str], log: Path) -> int:
    return os.posix_spawnp(
        program.command[0],
        program.command,
        environment,
        file_actions=[
            (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
            (os.POSIX_SPAWN_OPEN, 1, str(log), os.O_WRONLY | os.O_APPEND, 0),
            (os.POSIX_SPAWN_DUP2, 1, 2),
        ],
        setpgroup=0,
        setsigmask=[],
        setsigdef=[signal.SIGPIPE, signal.SIGXFSZ, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP],
    )


def wait_for(pid: int, seconds: float, stop_signals: set[signal.Signals]) -> int | None:
    """The exit status, or None after `seconds` or a stop signal. Orphans are reaped at once: tests wait for their pids to go."""
    deadline = time.monotonic() + seconds
    while True:
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if ended[0] == pid:
                return os.waitstatus_to_exitcode(ended[1])
        caught = signal.sigtimedwait({signal.SIGCHLD, *stop_signals}, max(0.0, deadline - time.monotonic()))
        if caught is None or caught.si_signo in stop_signals:
            return None


def list_children() -> list[int]:
    children = []
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            if int(stat.read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                children.append(int(stat.parent.name))
    return children


def end_descendants() -> None:
    with contextlib.suppress(ChildProcessError):
        while True:
            if os.waitpid(-1, os.WNOHANG)[0]:
                continue
            for child in list_children():
                with contextlib.suppress(PermissionError):
                    os.kill(child, signal.SIGKILL)
            os.wait()


def run_to_end(program: Program, limit: int, log: Path, tap: Path) -> tuple[int, str]:
    try:
        pid = start(program, environment_of(program, limit, tap), log)
    except OSError as error:
        return 127, f"cannot be started: {error.strerror}"
    if (status := wait_for(pid, limit, STOP_SIGNALS)) is not None:
        return status, ""
    os.killpg(pid, signal.SIGTERM)
    wait_for(pid, SECONDS_TO_CLEAN_UP, set())  # ^C comes twice: from the terminal, and from the runner
    return -signal.SIGTERM, f"ended by the time limit of {limit} s"


def supervise(program: Program, limit: int, output: Path, answer: Connection) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCHLD, *STOP_SIGNALS})
    libc = ctypes.CDLL(None)
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    libc.prctl(PR_SET_PDEATHSIG, int(signal.SIGTERM), 0, 0, 0)
    if program.kind in (Kind.COMPUTES, Kind.BUILD):
        os.nice(19)  # nodes have timeouts, so they and their scripts go first
    limit = int(program.variables.get("TEST_LIMIT", limit))
    log, tap = output / f"{program.file_name}.log", output / f"{program.file_name}.tap"
    log.write_bytes(b"")
    tap.unlink(missing_ok=True)
    began = time.monotonic()
    status, trouble = run_to_end(program, limit + BUILD_LIMIT_SECONDS if program.kind is Kind.BUILD else limit, log, tap)
    end_descendants()
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    seconds = Seconds(time.monotonic() - began, usage.ru_utime + usage.ru_stime)
    answer.send(Outcome(status, trouble, seconds, log, tap if tap.exists() and tap.stat().st_size else log))
