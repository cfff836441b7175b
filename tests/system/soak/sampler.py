"""Measures the nodes and the store, and appends to samples.jsonl in the format of samples.py."""

import contextlib
import json
import os
import re
import threading
import time
from collections import Counter
from pathlib import Path

import rig
from processes import Machine, Problem, Site

INTERVAL_S = 11  # no divisor of a round, so that samples fall on all parts of it
HEAP_WINDOW_S = 30  # longer than the time between two samples, so that no low point is missed


def count_threads(pid: int) -> Counter[str]:
    names: Counter[str] = Counter()
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # it has just ended
            names[(task / "comm").read_text().strip()] += 1
    return names


def measure_node(node: Machine) -> dict[str, float]:
    pid = node.process.pid
    metrics = node.metrics()
    status = {name: int(value) for name, value in re.findall(r"(?m)^(\w+):\s+(\d+)", rig.read(f"/proc/{pid}/status"))}
    if "RssAnon" not in status:
        raise Problem(f"{node.name} has just ended")
    files = {path: path.stat() for path in Path(node.settings["log.dirs"]).rglob("*")}
    raft_files = [file for path, file in files.items() if path.parent.name == "controller"]
    return {
        "pid": pid,
        "memory_bytes": (status["RssAnon"] + status["VmSwap"]) * 1024,
        "heap_bytes": min(map(int, rig.read(f"{node.name}.heap").split("\n")[-HEAP_WINDOW_S - 1 : -1]), default=0),
        "descriptors": len(os.listdir(f"/proc/{pid}/fd")),
        "threads": status["Threads"],
        **{f"threads_{name}": count for name, count in count_threads(pid).items()},
        "active_controller": metrics.get("active_controller", 0),
        "disk_bytes": sum(file.st_blocks for file in files.values()) * 512,
        "raft_reserved_bytes": sum(file.st_blocks * 512 - file.st_size for file in raft_files),
        "files": len(files),
        **{name: value for name, value in metrics.items() if name.startswith("tier_")},
    }


class Sampler(threading.Thread):
    def __init__(self, cluster: Site, spared: Machine) -> None:
        super().__init__(daemon=True)
        self.cluster, self.spared, self.phase = cluster, spared, "tsan"
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(INTERVAL_S):
            sample = {"time": round(time.time()), "phase": self.phase, "spared": self.spared.name}
            # What is down or paused is left out. samples.py fails a series with too many gaps.
            for node in self.cluster.nodes:
                with contextlib.suppress(OSError, Problem):
                    sample[node.name] = measure_node(node)
            with contextlib.suppress(Problem):
                sizes = self.cluster.store.object_sizes()
                sample["store"] = {"disk_bytes": sum(sizes), "files": len(sizes)}
            with open("samples.jsonl", "a", encoding="utf-8") as file:
                print(json.dumps(sample), file=file)

    def finish(self) -> None:
        rig.check("samples were taken to the end", self.is_alive())
        self.stopping.set()
        self.join()
