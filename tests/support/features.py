#!/usr/bin/env python3
"""features.py [FEATURE...]: prints a line for each of these features, or of all, that the machine lacks. The exit status is then 1.

These are what the tests of `make check` need and no package can supply. A test gives such a line as the reason of its skip.
"""

import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
UNSHARE_AS_ANY_USER = ["unshare", *(["--map-root-user"] if os.geteuid() else []), "--net", "--uts", "--pid", "--mount-proc", "--kill-child"]


class Feature(NamedTuple):
    probe: str  # a command for bash, which succeeds if the machine has the feature
    needs: str


FEATURES = {
    "network-namespaces": Feature(
        "unshare --net sh -c 'ip link add bridge0 type bridge && ip link add port0 type veth peer name port1'",
        "root with all capabilities, and the modules bridge and veth",
    ),
    "mount-namespaces": Feature("unshare --mount --net mount -t tmpfs none /tmp", "root with all capabilities, outside a plain chroot"),
    "sandboxes": Feature(
        f"{' '.join(UNSHARE_AS_ANY_USER)} mount -t tmpfs none /tmp", "root with all capabilities or user namespaces, outside a plain chroot"
    ),
    "memory-cgroups": Feature(
        ". tests/support/cgroup.sh && make_group 1048576 && remove_group", "root, in a cgroup whose children get the memory controller"
    ),
    "pseudo-terminals": Feature(": <>/dev/ptmx", "devpts mounted on /dev/pts"),
    "ptrace": Feature("strace -o /dev/null true", "strace, and the right to trace a child"),
    "ipv6": Feature("test -e /proc/net/if_inet6", "a kernel with IPv6"),
    "localhost": Feature("getent hosts localhost", "that name in /etc/hosts"),
    "open-files": Feature("ulimit -Sn 4096", "a hard limit of at least 4096 open files"),
    "direct-io": Feature("[[ $(stat -f -c %T .) =~ ext|xfs ]]", "a checkout on ext4 or XFS"),
}


def why_lacking(name: str) -> str:
    """Empty if the machine has the feature. runner/report.py finds the name in this text."""
    feature = FEATURES[name]
    done = subprocess.run(["bash", "-c", feature.probe], cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode == 0:
        return ""
    error = done.stderr.strip().partition("\n")[0]
    return f"this machine lacks {name}: it needs {feature.needs}" + (f" ({error})" if error else "")


def main(names: list[str]) -> int:
    if unknown := [name for name in names if name not in FEATURES]:
        print(f"{unknown[0]} is not a feature. These are: {', '.join(FEATURES)}.", file=sys.stderr)
        return 2
    lines = list(filter(None, map(why_lacking, names or FEATURES)))
    for line in lines:
        print(line)
    return 1 if lines else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
