#!/usr/bin/env tests/system/tables/python.sh
"""A node on a kernel without Landlock says that the writer of tables and the console's workers are less confined."""

import ctypes
import errno
import struct

from lake import APPEND, start_cluster
from rig import check, eventually, finish, same

LANDLOCK_CREATE = 444
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
LOAD_WORD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
FAIL_WITH, ALLOW = 0x50000, 0x7FFF0000


def hide_landlock() -> None:
    """From this process and its children."""
    steps = [(LOAD_WORD, 0, 0, 0), (JUMP_IF_EQUAL, 0, 1, LANDLOCK_CREATE), (RETURN, 0, 0, FAIL_WITH | errno.ENOSYS), (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    prctl, zero = ctypes.CDLL(None).prctl, ctypes.c_ulong(0)
    assert prctl(PR_SET_NO_NEW_PRIVS, ctypes.c_ulong(1), zero, zero, zero) == 0
    assert prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER), struct.pack("HP", len(steps), ctypes.addressof(code))) == 0


hide_landlock()
cluster = start_cluster(1)
[node] = cluster.nodes
check("a node without workers says nothing", "Landlock" not in node.log())
same("the console works", [200, 200], [cluster.ask_http("/topics")[0] for _ in range(2)])
same("with one warning", 1, node.log().count("workers can read every file"))
cluster.run("topic", "create", "orders", *APPEND)
check("a table has its own", eventually(lambda: "writer of tables can read and change every file" in node.log()))
cluster.stop()
finish()
