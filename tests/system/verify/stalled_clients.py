"""See stalled_clients.sh."""

import struct
import sys
from pathlib import Path

import kmsg
from rig import Node, check, eventually, finish, matches
from verifier import Verifier
from wire_peer import SCHEMA, Peer

sys.path.append(str(Path(__file__).parents[1] / "faults"))
from lossy_proxy import LossyProxy

FETCH = b"\0\x01"
first_fetches = []  # of the new clients


def fetched_topics(frame):
    version, _, client_id_size = struct.unpack_from(">hih", frame, 6)
    request = SCHEMA["FetchRequest"]
    return kmsg.decode(request, version, frame[14 + client_id_size + (version in request.flexible) :])["Topics"]


class StallingProxy(LossyProxy):
    """Refuses the fetches of the clients that exist when `is_stalling` is set, also after they reconnect.

    librdkafka goes on counting its correlation ids on a new connection, so only a new client begins with 1.
    """

    is_stalling = False

    def forward(self, source, target, passes):
        is_new_client, has_fetched = None, False

        def passes_new_client(frame):
            nonlocal is_new_client, has_fetched
            if is_new_client is None:
                is_new_client = self.is_stalling and struct.unpack_from(">i", frame, 8)[0] == 1
            if is_new_client and frame[4:6] == FETCH and not has_fetched:
                has_fetched = True
                first_fetches.extend(fetched_topics(frame))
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
# The count leaves out the group, whose second member comes and goes anyway, and so can end the pause.
check("the metrics count the replacements", verifier.count("consumers_replaced") >= 2, verifier.log())
metadata = Peer(proxy.bootstrap).must("Metadata", 12, {"Topics": [{"Name": verifier.topic + "-out"}]})["Topics"][0]
of_output = [topic for topic in first_fetches if topic.get("Topic") == metadata["Name"] or topic.get("TopicId") == metadata["TopicId"]]
resumes = any(partition["FetchOffset"] > 0 for topic in of_output for partition in topic["Partitions"])
check("the new reader of the output begins where the old one stopped", resumes, of_output)
verifier.finish()
matches("the report tells of the replacements", r"a consumer was replaced.*\nreplaced +\d+ consumers", verifier.log())
finish()
