"""Measures the work of the longest turn of a node's event loop, with turn_meter.c.

Virtual machines have no counter of instructions, so the measure is the CPU time of that one thread. On a shared host, the same work can
take twice its usual CPU time for seconds or minutes. So the time is scaled by what a fixed piece of work takes on the same core.
"""

import mmap
import os
import time
import zlib

from rig import RELEASE_BUILD, read, write

TEXT = b" ".join(b"%d" % (n * n) for n in range(3000))
REFERENCE_S = 0.00045  # what compressing it takes on the core for which the limits are stated: one of an idle AMD EPYC
PROCESSOR_FIELD = 36  # of /proc/PID/stat, after the name


def time_fixed_work():
    began = time.thread_time()
    zlib.compress(TEXT, 1)
    return time.thread_time() - began


class TurnMeter:
    def __init__(self, node):
        """Before the node starts."""
        self.node, path = node, write(node.name + ".turn", bytes(8))
        node.environment |= {"LD_PRELOAD": f"{RELEASE_BUILD}/turn-meter.so", "SKIFF_TURN": path}
        with open(path, "r+b") as file:
            self.longest_ns = memoryview(mmap.mmap(file.fileno(), 8)).cast("q")

    def slowdown(self):
        """Of the core on which the node ran last. A core that is faster than the reference counts as equal to it."""
        cores = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {int(read(f"/proc/{self.node.process.pid}/stat").rpartition(")")[2].split()[PROCESSOR_FIELD])})
        took = min(time_fixed_work(), time_fixed_work())
        os.sched_setaffinity(0, cores)
        return max(1, took / REFERENCE_S)

    def take_longest_ms(self):
        """Since the last call, in milliseconds of the reference core."""
        longest_ns, self.longest_ns[0] = self.longest_ns[0], 0
        assert longest_ns, "the meter has seen no turn"
        return longest_ns / 1e6 / self.slowdown()
