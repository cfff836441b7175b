"""A site with a tiered topic, a backup and a standby cluster: what make_site.py stores, and old_sites.py opens."""

import os
from pathlib import Path

from cluster import Cluster
from rig import ROOT

SITES = Path(ROOT, "tests/system/released/data/sites")
NUMBERS = [str(number) for number in range(100)]
COMMITTED = 40  # by the group "readers" in the topic "orders"
SETTINGS = {"log.retention.ms": -1, "offsets.retention.minutes": 2147483647}


def make_source(server: str) -> Cluster:
    store = {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.url": "file://" + os.path.abspath("objects"),
        "remote.log.manager.task.interval.ms": 100,
        "log.retention.check.interval.ms": 100,
    }
    return Cluster("source", 1, SETTINGS | store, server)


def make_standby(server: str) -> Cluster:
    return Cluster("standby", 1, SETTINGS, server)


def is_only_in_store(source: Cluster, count: int) -> bool:
    return f"years:0:{count}" in source.try_to("get-offsets", "--topic", "years", "--time", "earliest-local")[1]
