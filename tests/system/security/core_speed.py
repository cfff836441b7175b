"""Notices when a core runs below its usual speed. On a shared host, the same work can take twice the CPU time for seconds or minutes."""

import math
import os
import time
import zlib

from rig import read

TEXT = b" ".join(b"%d" % (n * n) for n in range(3000))
SLOW_RATIO = 1.2
PROCESSOR_FIELD = 36  # of /proc/PID/stat, after the name


def time_fixed_work():
    began = time.thread_time()
    zlib.compress(TEXT, 1)
    return time.thread_time() - began


class CoreSpeed:
    def __init__(self, pid):
        self.pid, self.shortest = pid, math.inf

    def is_slow(self):
        """Compares the core on which the process ran last with the best that earlier calls have seen."""
        cores = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {int(read(f"/proc/{self.pid}/stat").rpartition(")")[2].split()[PROCESSOR_FIELD])})
        took = min(time_fixed_work(), time_fixed_work())
        os.sched_setaffinity(0, cores)
        self.shortest = min(self.shortest, took)
        return took > SLOW_RATIO * self.shortest
