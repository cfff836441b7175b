"""What a test does with the links of a Cluster."""

import json
import re
import time

from rig import check, eventually, matches

PROGRESS_LINE = re.compile(r"(?m)^.* \(\d+ s(, about \d+ (s|min) left)?\)\n")
# A record of __transaction_state: a transactional id of Kafka Streams, the length of the value, four fields, and the status.
STREAMS_STATUS = re.compile(rb"(?s)(counter-[-0-9a-f]{36}-\d)[\x80-\xff]*[\x00-\x7f].{16}(.)")
EMPTY, COMPLETE_COMMIT, COMPLETE_ABORT = 0, 4, 5


class Links:
    def link(self, words):
        """The exit status, a colon, and the output without the lines of progress that a slow machine adds."""
        if words.startswith(("create", "promote", "failover", "follow", "reverse")) and "--timeout" not in words:
            words += " --timeout 60"
        if words.startswith(("failover", "follow", "resync", "delete")) and "--yes" not in words:
            words += " --yes"
        # After a restart, leaders return to their preferred brokers. A cut that meets this is refused, with the advice to try again.
        for _ in range(3):
            status, output = self.try_to("link", *words.split())
            if "has changed meanwhile" not in output:
                break
        return f"{status}: {PROGRESS_LINE.sub('', output)}"

    def status(self, words):
        return json.loads(self.run("link", "status", *words.split(), "--json"))

    def verdict(self, words):
        """The exit status, and the last verdict that the command prints."""
        status, output = self.link(words + " --json").split(": ", 1)
        verdicts = [json.loads(line)["verdict"] for line in output.splitlines() if '"verdict":{' in line]
        assert verdicts, output
        return int(status), verdicts[-1]

    def reaches(self, name, words, text):
        """Checks that the status comes to have this text."""
        eventually(lambda: text in self.link("status " + words))
        shown = self.link("status " + words)
        check(name, text in shown, shown)

    def create_link(self, name, source, words="--topic *"):
        matches(f"link {name} is created", "^0: .*created link", self.link(f"create {name} --source {source.address} {words}"))

    def promote(self, name):
        """Waits first until the members of stopped applications have timed out."""
        self.reaches("the link is ready", name, "ready for a promotion")
        matches("it is promoted", "^0: .*nothing is lost", self.link("promote " + name))

    def await_copy(self, name, source, *topics):
        """Until the records and the group offsets of this moment are here."""
        began = time.monotonic()
        assert all(self.has_copy_of(source, topic, i) for topic in topics for i in range(len(source.partitions(topic))))
        assert eventually(lambda: (time.monotonic() - began) * 1000 > (self.status(name)["offsets_age_ms"] or 1e9))

    def has_copy_of(self, source, topic, partition=0):
        eventually(lambda: self.end(topic, partition) == source.end(topic, partition))
        return eventually(lambda: self.batches(topic, partition) == source.batches(topic, partition))

    def await_end_of_streams_transactions(self):
        """A link cannot see an open transaction that has no record yet, but the marker of its timeout makes the source grow."""
        topic = "__transaction_state"  # Kafka 2.8 has no ListTransactions.

        def have_ended():
            log = b"".join(data for i in range(len(self.partitions(topic))) for data in self.batches(topic, i))
            statuses = dict(STREAMS_STATUS.findall(log)).values()
            return statuses and all(ord(status) in (EMPTY, COMPLETE_COMMIT, COMPLETE_ABORT) for status in statuses)

        assert eventually(have_ended, 300)
