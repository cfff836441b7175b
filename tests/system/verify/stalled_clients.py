"""See stalled_clients.sh."""

import struct
import sys
from pathlib import Path

from rig import Node, check, eventually, finish
from verifier import Verifier

sys.path.append(str(Path(__file__).parents[1] / "faults"))
from lossy_proxy import LossyProxy

FETCH = b"\0\x01"


class StallingProxy(LossyProxy):
    """Refuses the fetches of the clients that exist when `is_stalling` is set, also after they reconnect.

    librdkafka goes on counting its correlation ids on a new connection, so only a new client begins with 1.
    """

    is_stalling = False

    def forward(self, source, target, passes):
        is_new_client = None

        def passes_new_client(frame):
            nonlocal is_new_client
            if is_new_client is None:
                is_new_client = self.is_stalling and struct.unpack_from(">i", frame, 8)[0] == 1
            return is_new_client or not self.is_stalling or frame[4:6] != FETCH

        super().forward(source, target, passes_new_client if source.getsockname() == self.listener.getsockname() else passes)


node = Node("node", {"PLAINTEXT": "PLAINTEXT"}, {})
proxy = StallingProxy(node.ports["PLAINTEXT"])
node.settings["advertised.listeners"] = "PLAINTEXT://" + proxy.bootstrap
node.start()
verifier = Verifier("stalled", "--bootstrap-server", proxy.bootstrap)
verifier.await_records()
proxy.is_stalling = True
check("the old consumers get no records", eventually(lambda: max(verifier.values("pause_seconds")) > 20, 300), verifier.log())
verifier.await_records()
verifier.finish()
finish()
