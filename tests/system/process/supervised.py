#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""A node as the child of another program: of a service manager (NOTIFY_SOCKET), and of a test suite (--port 0 ...). Reports TAP."""
import contextlib
import ctypes
import os
import pathlib
import socket
import subprocess
import tempfile
import threading
import time
import traceback

from features import why_lacking
from rig import RELEASE_BUILD, SERVER, check, finish, skip

PROBE = f"{RELEASE_BUILD}/probe"
FOR_TESTS = ["--port", "0", "--print-bootstrap", "--exit-with-parent"]
PATIENCE_S = 60


class Skipped(Exception):
    pass


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.02)


def serves(address):
    return subprocess.run([PROBE, "--timeout-ms", "30000", "ready", "1", address]).returncode == 0


class Place(contextlib.ExitStack):
    """The TMPDIR of one test, and what is ended after it."""

    def __init__(self):
        super().__init__()
        self.path = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))

    def start(self, *options, through=(), **variables):
        with open(self.path / "log", "a") as log:
            node = subprocess.Popen([*through, SERVER, "server", *options], stdout=subprocess.PIPE, stderr=log, text=True,
                                    env={**os.environ, "TMPDIR": str(self.path), **variables})
        self.enter_context(node)
        self.callback(node.kill)
        return node

    def log(self):
        return (self.path / "log").read_text()

    def data(self):
        return set(self.path.glob("skiff-*"))

    def closed_address(self):
        """An address that refuses connections until a node listens there."""
        holder = self.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return "%s:%d" % holder.getsockname()


class Service:
    """A node, and the socket of its service manager."""

    def __init__(self, place, name, *settings, abstract=False):
        path = f"{place.path}/{name}.socket"
        self.socket = place.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.socket.bind("\0" + path if abstract else path)
        self.socket.setblocking(False)
        self.heard = []
        options = [word for setting in (f"log.dirs={place.path}/{name}", *settings) for word in ("--override", setting)]
        self.node = place.start(*options, NOTIFY_SOCKET="@" + path if abstract else path, WATCHDOG_USEC="800000")

    def hear(self):
        with contextlib.suppress(BlockingIOError):
            while True:
                self.heard.append(self.socket.recv(1024).decode())
        return self.heard

    def expect(self, message):
        """Waits for the message, and returns those before it."""
        wait_until(lambda: message in self.hear())
        at = self.heard.index(message)
        before, self.heard = self.heard[:at], self.heard[at + 1:]
        return before


def waits_for_events(thread):
    """Whether a stopped thread is in a system call whose first argument is an epoll descriptor."""
    number, argument = pathlib.Path(f"/proc/{thread}/syscall").read_text().split()[:2]
    with contextlib.suppress(FileNotFoundError):
        return number != "-1" and os.readlink(f"/proc/{thread}/fd/{int(argument, 16)}") == "anon_inode:[eventpoll]"
    return False


@contextlib.contextmanager
def stopped_thread(pid, name):
    """Stops one loop of a child while it waits for events. Elsewhere it may hold a lock, and so stop the thread that reports it."""
    seize, interrupt, resume, detach, all_threads = 0x4206, 0x4207, 7, 17, 0x40000000
    ptrace = ctypes.CDLL(None).ptrace
    thread = pid if name == "main" else next(
        int(task.name) for task in pathlib.Path(f"/proc/{pid}/task").iterdir() if (task / "comm").read_text().strip() == name)
    if not os.path.exists(f"/proc/{thread}/syscall") or ptrace(seize, thread, None, None) != 0:
        raise Skipped(why_lacking("ptrace") or "a thread of the node cannot be stopped")

    def stop_if_waiting():
        ptrace(interrupt, thread, None, None)
        os.waitpid(thread, all_threads)
        if waits_for_events(thread):
            return True
        ptrace(resume, thread, None, None)
        return False

    wait_until(stop_if_waiting)
    try:
        yield
    finally:
        ptrace(detach, thread, None, None)


def test_a_single_node_serves_when_it_is_ready_and_tells_of_its_stop(place):
    address = place.closed_address()
    service = Service(place, "alone", f"listeners=PLAINTEXT://{address}", abstract=True)
    assert service.expect("READY=1")[-1] == "STATUS=serving"
    assert serves(address)
    service.node.terminate()
    service.expect("STOPPING=1")
    assert service.node.wait(PATIENCE_S) == 0


def test_a_node_that_cannot_start_is_never_ready(place):
    service = Service(place, "wrong", "port=0", "log.dirs=/dev/null/data")
    assert service.node.wait(PATIENCE_S) == 1
    assert "READY=1" not in service.hear()


def test_nodes_without_a_quorum_are_ready_and_say_that_they_do_not_serve(place):
    addresses = [place.closed_address() for _ in range(3)]
    voters = "controller.quorum.voters=" + ",".join(f"{i}@{address}" for i, address in enumerate(addresses))

    def start(node_id, roles, listeners, quorum):
        return Service(place, str(node_id), f"node.id={node_id}", f"process.roles={roles}", f"listeners={listeners}", quorum,
                       "controller.listener.names=C")

    early = [start(0, "broker,controller", f"PLAINTEXT://{place.closed_address()},C://{addresses[0]}", voters),
             start(9, "broker", f"PLAINTEXT://{place.closed_address()}", f"controller.quorum.bootstrap.servers={addresses[2]}")]
    for service in early:
        assert service.expect("READY=1")[-1].startswith("STATUS=not serving: ")
        service.expect("WATCHDOG=1")
        service.expect("WATCHDOG=1")
    for service in early + [start(i, "controller", f"C://{addresses[i]}", voters) for i in (1, 2)]:
        service.expect("STATUS=serving")


def test_each_loop_that_stands_still_starves_the_watchdog(place):
    service = Service(place, "alone", f"listeners=PLAINTEXT://{place.closed_address()}")
    service.expect("WATCHDOG=1")
    for loop in ("main", "controller"):
        with stopped_thread(service.node.pid, loop):
            service.hear().clear()
            wait_until(lambda: f"the {loop} loop has stalled" in place.log())
            assert service.hear().count("WATCHDOG=1") <= 1  # for the turn before the stop
            service.heard.clear()
        service.expect("WATCHDOG=1")


def test_nodes_on_port_0_print_only_their_addresses_and_remove_their_data(place):
    nodes = [place.start(*FOR_TESTS) for _ in range(4)]
    addresses = {node.stdout.readline().strip() for node in nodes}
    assert len(addresses) == len(place.data()) == 4 and all(map(serves, addresses))
    for node in nodes:
        node.terminate()
        assert node.wait(PATIENCE_S) == 0 and node.stdout.read() == ""
    assert not place.data()


def test_a_node_ends_with_a_killed_parent(place):
    parent = place.start(*FOR_TESTS, through=["sh", "-c", '"$@" & wait', "sh"])
    assert serves(parent.stdout.readline().strip())
    parent.kill()
    parent.communicate(timeout=PATIENCE_S)  # the node has the pipe open until it ends
    assert not place.data()


def test_a_node_ends_if_its_parent_was_gone_before_it_started(place):
    os.mkfifo(place.path / "go")
    parent = place.start(*FOR_TESTS, through=["sh", "-c", '(cat "$TMPDIR/go"; exec "$@") &', "sh"])
    parent.wait()
    parent.stdout.close()
    (place.path / "go").write_text("")
    wait_until(lambda: "the parent process has exited" in place.log() and not place.data())


def test_a_node_outlives_the_thread_that_started_it(place):
    addresses = []
    thread = threading.Thread(target=lambda: addresses.append(place.start(*FOR_TESTS).stdout.readline().strip()))
    thread.start()
    thread.join()
    wait_until(lambda: not os.path.exists(f"/proc/self/task/{thread.native_id}"))
    assert serves(addresses[0]) and "stopping" not in place.log()


def test_the_next_node_removes_the_data_of_a_killed_one_only(place):
    place.start(*FOR_TESTS).stdout.readline()
    (place.path / "skiff-other" / "controller").mkdir(parents=True)
    (place.path / "skiff-throwaway-linked").symlink_to("skiff-other")
    kept = place.data()
    killed = place.start(*FOR_TESTS)
    killed.stdout.readline()
    killed.kill()
    killed.wait()
    (abandoned,) = place.data() - kept
    place.start(*FOR_TESTS).stdout.readline()
    assert not abandoned.exists() and all((path / "controller").exists() for path in kept)


def test_a_directory_that_was_named_is_kept(place):
    node = place.start(*FOR_TESTS, "--override", f"log.dirs={place.path}/named")
    node.stdout.readline()
    node.terminate()
    assert node.wait(PATIENCE_S) == 0 and (place.path / "named" / "meta.properties").exists()


def test_wrong_uses_of_port_are_refused(place):
    for options, words in (("", "a value is missing"), ("65536", "up to 65535"), ("0 some.properties", "without a config"),
                           ("0 --override port=0", "leave one out"), ("0 --override process.roles=broker", "controller")):
        assert place.start("--port", *options.split()).wait(PATIENCE_S) == 1
        assert words in place.log().splitlines()[-1] and not place.data()


for test in [function for name, function in globals().items() if name.startswith("test_")]:
    title = test.__name__[len("test_"):].replace("_", " ")
    with Place() as its_place:
        try:
            test(its_place)
            check(title, True)
        except Skipped as reason:
            skip(title, reason)
        except Exception:
            check(title, False, traceback.format_exc() + its_place.log())
finish()
