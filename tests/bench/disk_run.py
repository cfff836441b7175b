"""One row of one system, on new disks and new nodes. slow-disk runs this file as a program, with the run in JSON."""

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path

from disk_rows import ORDINARY, ROWS

ROOT = Path(__file__).resolve().parents[2]
TOOLS = ROOT / "build/release"
FLOOR, KAFKA = str(TOOLS / "floor-server"), str(ROOT / "tests/compat/kafka-node.sh")
PATIENCE_S = 120

Figures = dict[str, float]


@dataclass(frozen=True)
class Run:
    folder: str
    disk: str
    is_xfs: bool
    nodes: int
    server: str
    row: str
    number: int
    seconds: int
    count: int
    node_settings: list[str]
    topic_settings: list[str]
    client_settings: list[str]
    floor_wait: tuple[int, int] = (0, 0)

    def disks(self) -> list[Path]:
        return [Path(self.folder, f"disk-{node}") for node in range(1 if self.server == FLOOR else self.nodes)]


def as_child(command: tuple[object, ...]) -> list[str]:
    """The command ends with this process, even if that is killed."""
    return ["setpriv", "--pdeathsig", "KILL", *map(str, command)]


def output_of(*command: object) -> str:
    """Ends the program if the command fails, which then has said why."""
    done = subprocess.run(as_child(command), stdout=subprocess.PIPE, text=True)
    if done.returncode != 0:
        sys.exit(f"disks: {Path(str(command[0])).name} has failed with status {done.returncode}\n{done.stdout}".strip())
    return done.stdout.strip()


def with_kafka_env(*command: object) -> list[str]:
    return ["bash", "-c", '. "$0" && kafka_prefix=exec "$@"', *map(str, [ROOT / "tests/compat/kafka-env.sh", *command])]


@contextmanager
def running(*command: object, log: Path | None = None) -> Iterator[subprocess.Popen[str]]:
    with ExitStack() as stack:
        file = stack.enter_context(log.open("w")) if log else None
        process = subprocess.Popen(as_child(command), stdin=subprocess.PIPE, stdout=file or subprocess.PIPE, stderr=file, text=True)
        stack.enter_context(process)
        stack.callback(process.kill)
        yield process


def start_floor(run: Run, stack: ExitStack) -> tuple[str, list[int]]:
    floor = stack.enter_context(running(FLOOR, run.disks()[0] / "ring", run.nodes, ROWS[run.row].partitions_on(run.nodes), *run.floor_wait))
    assert floor.stdout
    return floor.stdout.readline().strip() or sys.exit("disks: the floor has not started"), [floor.pid]


def configure_nodes(run: Run) -> list[str]:
    """Returns the nodes' addresses."""
    cluster = [ROOT / "deploy/local-cluster.sh", "--dir", run.folder]
    settings = [f"{name}.replication.factor={run.nodes}" for name in ("offsets.topic", "transaction.state.log")]
    settings += [f"{name}={min(run.nodes, 2)}" for name in ("min.insync.replicas", "transaction.state.log.min.isr")]
    output_of(
        *cluster,
        "configure",
        "--nodes",
        run.nodes,
        "--port",
        0,
        *(word for text in settings + run.node_settings for word in ("--set", text)),
    )
    for node, disk in enumerate(run.disks()):
        config = Path(run.folder, f"{node}/server.properties")
        config.write_text(config.read_text().replace(f"log.dirs={config.parent}/", f"log.dirs={disk}/"))
    return output_of(*cluster, "bootstrap").split(",")


def await_nodes(nodes: dict[Path, subprocess.Popen[str]], addresses: list[str]) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while subprocess.run([TOOLS / "probe", "ready", str(len(nodes)), *addresses], capture_output=True).returncode != 0:
        for log, process in nodes.items():
            if process.poll() is not None or time.monotonic() > deadline:
                sys.exit(f"disks: a node has not started. The end of {log}:\n{log.read_text()[-1000:]}")
        time.sleep(0.02)


def start_nodes(run: Run, stack: ExitStack) -> tuple[str, list[int]]:
    addresses, nodes = configure_nodes(run), {}
    for node in range(run.nodes):
        log = Path(run.folder, f"{node}/log")
        nodes[log] = stack.enter_context(running(run.server, "server", "--config", log.with_name("server.properties"), log=log))
    await_nodes(nodes, addresses)
    for topic, partitions in ("first", 3), ("row", ROWS[run.row].partitions_on(run.nodes)):
        output_of(TOOLS / "admin", addresses[0], "create", topic, partitions, run.nodes, *run.topic_settings)
        output_of(TOOLS / "load", "await-served", addresses[0], 0, partitions, topic)
    return addresses[0], [process.pid for process in nodes.values()]


def client_command(run: Run, address: str) -> list[object]:
    row = ROWS[run.row]
    if row.work == "java":
        return [*with_kafka_env("kafka_java", ROOT / "tests/bench/DiskProducer.java", address, run.seconds, run.count)]
    return [TOOLS / "disk-client", address, row.work, run.number, run.seconds, run.count, *row.settings, *run.client_settings]


def read_counts(run: Run) -> list[list[int]]:
    return [] if run.disk == ORDINARY else [list(map(int, Path(f"{disk}.device/counts").read_text().split())) for disk in run.disks()]


def read_cpu_s(pids: list[int]) -> float:
    ticks = (Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13] for pid in pids)
    return sum(int(user) + int(system) for user, system in ticks) / os.sysconf("SC_CLK_TCK")


def run_client(run: Run, address: str, pids: list[int]) -> Figures:
    """Each count is that of the device that has the most."""
    with running(*client_command(run, address)) as client:
        assert client.stdout
        if client.stdout.readline() != "ready\n":
            sys.exit(f"disks: the client has not started; the nodes' logs are in {run.folder}")
        before, cpu_before_s = read_counts(run), read_cpu_s(pids)
        lines = client.communicate("\n", run.seconds + PATIENCE_S)[0].splitlines()
        after, cpu_s = read_counts(run), read_cpu_s(pids) - cpu_before_s
    figures = {name: float(value) for name, value in map(str.split, lines)}
    if client.returncode != 0 or not figures["count"]:
        sys.exit(f"disks: the client has failed, or got no answer in its time; the nodes' logs are in {run.folder}")
    for index, name in enumerate(["writes", "bytes", "flushes"] if before else []):
        figures[name] = max(end[index] - start[index] for start, end in zip(before, after, strict=True))
    return figures | {"cpu-s": round(cpu_s, 2)}


def measure_here(run: Run) -> Figures:
    os.environ.setdefault("SKIFF_CORES", "1")  # one shard, as in the other parts
    with ExitStack() as stack:
        return run_client(run, *(start_floor if run.server == FLOOR else start_nodes)(run, stack))


def measure(run: Run) -> Figures:
    """Leaves the nodes' configs and logs in the run's folder."""
    shutil.rmtree(run.folder, ignore_errors=True)
    with ExitStack() as stack:
        for disk in run.disks():
            disk.mkdir(parents=True)
            stack.callback(shutil.rmtree, disk)
        if run.disk == ORDINARY:
            return measure_here(run)
        slow_disk = [TOOLS / "slow-disk", *["--xfs"] * run.is_xfs, run.disk, *run.disks()]
        return dict(json.loads(output_of(*slow_disk, "--", sys.executable, "-B", __file__, json.dumps(asdict(run)))))


if __name__ == "__main__":
    print(json.dumps(measure_here(Run(**json.loads(sys.argv[1])))))
