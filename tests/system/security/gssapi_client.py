"""A client's tokens from MIT's library, so that a test can send them as it likes. It uses the user's ticket cache."""

import ctypes
from ctypes import byref

LIBRARY = ctypes.CDLL("libgssapi_krb5.so.2")
MUTUAL = 2


class Buffer(ctypes.Structure):
    _fields_ = (("length", ctypes.c_size_t), ("value", ctypes.POINTER(ctypes.c_char)))


def buffer(data):
    return byref(Buffer(len(data), ctypes.create_string_buffer(data)))


def call(name, *arguments):
    major = getattr(LIBRARY, name)(byref(ctypes.c_uint32()), *arguments)
    assert major in (0, 1), f"{name}: {major:x}"


class Initiator:
    def __init__(self, server, flags=0):
        self.flags, self.name, self.context = flags, ctypes.c_void_p(), ctypes.c_void_p()
        call("gss_import_name", buffer(server.encode()), None, byref(self.name))

    def step(self, token=b""):
        out = Buffer()
        call(
            "gss_init_sec_context",
            None,
            byref(self.context),
            self.name,
            None,
            self.flags,
            0,
            None,
            buffer(token),
            None,
            byref(out),
            None,
            None,
        )
        return out.value[: out.length] if out.length else b""

    def sign(self, data):
        out = Buffer()
        call("gss_wrap", self.context, 0, 0, buffer(data), None, byref(out))
        return out.value[: out.length]
