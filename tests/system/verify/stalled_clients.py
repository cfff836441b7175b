#!/usr/bin/env -S PYTHONPATH=tests/support:tests/compat python3 -B
"""`skiff verify` replaces consumers that get no more records from a healthy cluster."""

import struct
import sys
from pathlib import Path

from node_process import Node
from rig import check, eventually, finish, matches
from verifier import Verifier
from wire_peer import Peer, decode_request

sys.path.append(str(Path(__file__).parents[1] / "faults"))
from lossy_proxy import LossyProxy

FETCH = b"\0\x01"


def output_offsets(frame):
    """The offsets at which a Fetch request reads the pipeline's output."""
    topics = decode_request(frame)["Topics"]
    wanted = [topic for topic in topics if topic.get("Topic") == output["Name"] or topic.get("TopicId") == output["TopicId"]]
    return [partition["FetchOffset"] for topic in wanted for partition in topic["Partitions"]]


class StallingProxy(LossyProxy):
    """Refuses the fetches of the clients that exist when `is_stalling` is set, also after they reconnect.

    librdkafka goes on counting its correlation ids on a new connection, so only a new client begins with 1.
    """

    is_stalling = False
    stalls_next_log_reader = False  # the next new client that reads the output from its start
    has_seen_resumption = False  # a new client's first fetch has read the output from a later offset

    def forward(self, source, target, passes):
        is_new_client, has_fetched = None, False

        def passes_new_client(frame):
            nonlocal is_new_client, has_fetched
            if is_new_client is None:
                is_new_client = self.is_stalling and struct.unpack_from(">i", frame, 8)[0] == 1
            if frame[4:6] != FETCH or not self.is_stalling:
                return True
            offsets = output_offsets(frame) if is_new_client else []
            self.has_seen_resumption |= not has_fetched and any(offsets)
            has_fetched = True
            if self.stalls_next_log_reader and 0 in offsets:
                self.stalls_next_log_reader = is_new_client = False
            return is_new_client

        super().forward(source, target, passes_new_client if source.getsockname() == self.listener.getsockname() else passes)


node = Node("node", {"PLAINTEXT": "PLAINTEXT"}, {})
proxy = StallingProxy(node.ports["PLAINTEXT"])
node.settings["advertised.listeners"] = "PLAINTEXT://" + proxy.bootstrap
node.start()
direct = Node("direct", {"PLAINTEXT": "PLAINTEXT"}, {})
direct.start()
# Each of its partitions gets a record only once in 45 seconds, which is no stall.
sparse = Verifier("sparse", "--bootstrap-server", direct.address("PLAINTEXT"), "--rate", "1", "--partitions", "45")
verifier = Verifier("stalled", "--bootstrap-server", proxy.bootstrap)
verifier.await_records()
output = Peer(proxy.bootstrap).must("Metadata", 12, {"Topics": [{"Name": verifier.topic + "-out"}]})["Topics"][0]

proxy.is_stalling = True
check("the old consumers get no records", eventually(lambda: max(verifier.values("pause_seconds")) > 20, 300), verifier.log())
verifier.await_records()
# The count leaves out the group, whose second member comes and goes anyway, and so can end the pause.
check("the metrics count the replacements", verifier.count("consumers_replaced") >= 2, verifier.log())
check("the new reader of the output begins where the old one stopped", proxy.has_seen_resumption)

proxy.stalls_next_log_reader = True
verifier.await_that(lambda: not proxy.stalls_next_log_reader)
verifier.await_more("history_passes", 1)
proxy.stalls_next_log_reader = True
verifier.finish()
check("the last read has met a stall, too", not proxy.stalls_next_log_reader)
matches("the report tells of the replacements", r"a consumer was replaced.*\nreplaced +\d+ consumer", verifier.log())

sparse.await_that(lambda: sparse.count("history_passes") >= 1)
has_paused = max(sparse.values("longest_pause_seconds")) > 20  # on a very busy machine
check("a reader that waits for unsent records is not replaced", has_paused or sparse.count("consumers_replaced") == 0, sparse.log())
finish()
