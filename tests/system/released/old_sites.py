#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""The object stores, backups and links that releases have stored go on working. make_site.py makes such data."""

import os
import subprocess
from pathlib import Path

from cluster import Cluster
from rig import SERVER, WORK, check, eventually, finish, matches, same, tool
from stored_site import COMMITTED, NUMBERS, SITES, is_only_in_store, make_source, make_standby


def check_restores(release: str) -> None:
    store = "file://" + os.path.abspath("objects")
    empty = Cluster("empty").start()
    empty.run("restore", "backup", "--topic", "orders")
    found = empty.consume("orders", len(NUMBERS)), empty.committed("readers", "orders")[0]
    same(f"{release}: its backup is restored", (NUMBERS, COMMITTED), found)
    empty.run("restore", store)
    same(f"{release}: and so is its object store", NUMBERS, empty.consume("years", len(NUMBERS)))
    empty.stop()


def check_store(release: str, source: Cluster) -> None:
    source.produce("years", ["new"])
    check(f"{release}: its tiered topic goes on", eventually(lambda: is_only_in_store(source, len(NUMBERS) + 1)))
    same(f"{release}: and is read from the store", [*NUMBERS, "new"], source.consume("years", len(NUMBERS) + 1))
    check(f"{release}: which has an owner", eventually(lambda: list(Path("objects").glob("*/owner"))))
    matches(f"{release}: and is whole", "records 101", tool("restore", "--verify", "file://" + os.path.abspath("objects"))[1])


def check_link(release: str, source: Cluster) -> None:
    standby = make_standby(SERVER).start()
    matches(f"{release}: its link gets the source's new address", "^0: ", standby.link(f"alter dr --source {source.address}"))
    matches(f"{release}: and resumes", "^0: ", standby.link("resume dr"))
    source.produce("orders", ["new"])
    source.commit("readers", "orders", 2)
    check(f"{release}: a copied offset follows the source down", eventually(lambda: standby.committed("readers", "orders")[0] == 2))
    standby.promote("dr")
    same(f"{release}: with all records", [*NUMBERS, "new"], standby.consume("orders", len(NUMBERS) + 1))
    standby.stop()


def open_site(archive: Path) -> None:
    release = archive.name.removesuffix(".tar.gz")
    folder = Path(WORK, release)
    folder.mkdir()
    os.chdir(folder)
    subprocess.run(["tar", "-xzf", archive], check=True)
    check_restores(release)
    source = make_source(SERVER).start()
    check_store(release, source)
    if Path("standby0.data").exists():
        check_link(release, source)
    source.stop()


for each in sorted(SITES.glob("*.tar.gz")):
    open_site(each)
finish()
