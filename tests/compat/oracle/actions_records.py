"""Actions of producers, with and without transactions, and of readers."""

from actions_groups import committer, offsets_to_commit
from symbols import SPACE, TRANSACTIONAL_IDS
from wire_peer import error_codes
from world import Partition, Producer, World

from broker import Message

GZIP, TRANSACTIONAL = 1, 16
FIRST_V2 = {"Produce": 12, "EndTxn": 5, "TxnOffsetCommit": 5}  # the versions that begin version 2 of transactions


def is_success(response: Message) -> bool:
    return bool(response) and not any(code for _, code in error_codes(response))


# ---- producing ----


def write(w: World, version: int, partitions: list[tuple[str, list[int]]], producer: Producer | None = None) -> None:
    sent_epoch = epoch(w, producer) if producer else -1
    batches = {(topic, index): batch(w, (topic, index), producer, sent_epoch) for topic, indexes in partitions for index in indexes}
    topics = [
        {**w.topic_key(topic, version >= 13), "PartitionData": [{"Index": i, "Records": batches[topic, i]} for i in indexes]}
        for topic, indexes in partitions
    ]
    name = producer.transactional_id if producer else None
    response = w.send("Produce", version, TransactionalId=name, Acks=w.pick(-1, -1, 1), TimeoutMs=10000, TopicData=topics)
    for topic in response.get("Responses", []):
        for result in topic["PartitionResponses"]:
            key = topic.get("Name") or topic["TopicId"].partition("#")[0], result["Index"]
            if not result["ErrorCode"]:
                count = len(batches[key]["Times"])
                w.ends[key] = result["BaseOffset"] + count
                if producer:
                    producer.sequences[key] = batches[key]["Sequence"] + count


def batch(w: World, partition: Partition, producer: Producer | None, sent_epoch: int) -> Message:
    records = {"Times": [w.pick(*range(1, 20)) for _ in range(w.pick(1, 2, 4))], "Attributes": w.pick(0, 0, 0, GZIP)}
    records |= w.mostly({}, {"Key": None}, {"Size": 300})
    if producer:
        sequence = producer.sequences.get(partition, 0)
        records |= {"ProducerId": producer.id, "Epoch": sent_epoch, "Sequence": w.mostly(sequence, 0, sequence + 1)}
        if producer.transactional_id:  # after a plain batch with a later epoch, Kafka could never write the transaction's markers
            records["Attributes"] |= w.mostly(TRANSACTIONAL, TRANSACTIONAL if sent_epoch > producer.epoch else 0)
    return records


def epoch(w: World, producer: Producer) -> int:
    return w.mostly(producer.epoch, max(producer.epoch - 1, 0), producer.epoch + 1)


def initialize(w: World, producer: Producer) -> None:
    response = w.send(
        "InitProducerId",
        TransactionalId=producer.transactional_id,
        TransactionTimeoutMs=w.mostly(w.pick(60000, 70000), 0, 1 << 30),
        **w.pick({}, {"ProducerId": producer.id, "ProducerEpoch": epoch(w, producer)}),
    )
    if is_success(response):
        producer.id, producer.epoch, producer.is_v2 = response["ProducerId"], response["ProducerEpoch"], w.chance(0.5)
        producer.sequences.clear()
        producer.added.clear()


def started(w: World, name: str) -> Producer | None:
    producer = w.producers.setdefault(name, Producer(name if name in TRANSACTIONAL_IDS else None))
    if producer.epoch < 0:
        initialize(w, producer)
    return producer if producer.epoch >= 0 else None


def produce(w: World) -> None:
    write(w, w.version("Produce"), w.partitions())


def produce_idempotent(w: World) -> None:
    if producer := started(w, w.pick("first", "first", "second")):
        if w.chance(0.1):
            producer.epoch += 1
            producer.sequences.clear()
        write(w, w.version("Produce"), w.partitions(), producer)


def repeat_request(w: World) -> None:
    """A retry, or a request that the network has delayed."""
    apis = ("Produce", "EndTxn", "InitProducerId", "AddPartitionsToTxn", "TxnOffsetCommit", "OffsetCommit")
    if sent := [exchange.request for exchange in w.comparison.history if exchange.request.api in apis]:
        request = w.pick(sent[-1], w.pick(*sent))
        w.send(request.api, request.version, **request.body)


# ---- transactions ----


def transactional(w: World) -> Producer | None:
    return started(w, TRANSACTIONAL_IDS[w.chance(0.25)])


def identity(w: World, producer: Producer) -> Message:
    return {"TransactionalId": producer.transactional_id, "ProducerId": w.mostly(producer.id, "none"), "ProducerEpoch": epoch(w, producer)}


def version_of(w: World, api: str, producer: Producer) -> int:
    return w.version(api, first=FIRST_V2[api]) if producer.is_v2 else w.version(api, last=FIRST_V2[api] - 1)


def restart_producer(w: World) -> None:
    if producer := transactional(w):
        initialize(w, producer)


def produce_transactional(w: World) -> None:
    if not (producer := transactional(w)):
        return
    partitions = w.partitions()
    wanted = {(topic, index) for topic, indexes in partitions for index in indexes}
    if w.mostly(not producer.is_v2 and not wanted <= producer.added, False):
        version = w.version("AddPartitionsToTxn", last=w.pick(3, 3, 99))
        fields = {**identity(w, producer), "Topics": [{"Name": topic, "Partitions": indexes} for topic, indexes in partitions]}
        body = {f"V3AndBelow{name}": value for name, value in fields.items()}
        if version >= 4:
            body = {"Transactions": [{**fields, "VerifyOnly": w.chance(0.2)}]}
        if is_success(w.send("AddPartitionsToTxn", version, **body)):
            producer.added |= wanted
    write(w, version_of(w, "Produce", producer), partitions, producer)


def commit_in_transaction(w: World) -> None:
    if not (producer := transactional(w)):
        return
    member = committer(w)
    if w.mostly(not producer.is_v2 and member["GroupId"] not in producer.added, False):
        if is_success(w.send("AddOffsetsToTxn", **identity(w, producer), GroupId=member["GroupId"])):
            producer.added.add(member["GroupId"])
    version = version_of(w, "TxnOffsetCommit", producer)
    w.send("TxnOffsetCommit", version, **identity(w, producer), **member, Topics=offsets_to_commit(w, version >= 6))


def end_transaction(w: World) -> None:
    if not (producer := transactional(w)):
        return
    response = w.send("EndTxn", version_of(w, "EndTxn", producer), **identity(w, producer), Committed=w.chance(0.55))
    if is_success(response):
        producer.added.clear()
        if producer.is_v2:
            producer.id, producer.epoch = response["ProducerId"], response["ProducerEpoch"]
            producer.sequences.clear()


def describe_transactions(w: World) -> None:
    w.send("DescribeTransactions", TransactionalIds=w.some(TRANSACTIONAL_IDS))


def list_transactions(w: World) -> None:
    w.send(
        "ListTransactions",
        StateFilters=w.pick([], w.some(["Ongoing", "Empty", "CompleteCommit", "CompleteAbort", "Nonsense"], 3)),
        ProducerIdFilters=[producer.id for producer in w.producers.values()] or ["none"],
        DurationFilter=w.pick(-1, -1, 3600000),
        TransactionalIdPattern=w.mostly(w.pick(None, "", SPACE + ".*", ".*x"), "("),
    )


def describe_producers(w: World) -> None:
    w.send("DescribeProducers", Topics=[{"Name": topic, "PartitionIndexes": indexes} for topic, indexes in w.partitions()])


# ---- reading ----


def leader_epoch(w: World) -> int:
    return w.mostly(w.pick(-1, 0), 1)


def fetched_topics(w: World, version: int, *limits: int) -> list[Message]:
    def partition(topic: str, index: int) -> Message:
        offset, limit = w.offset(topic, index), w.pick(*limits)
        return {"Partition": index, "FetchOffset": offset, "PartitionMaxBytes": limit, "CurrentLeaderEpoch": leader_epoch(w)}

    return [
        {**w.topic_key(topic, version >= 13, "Topic"), "Partitions": [partition(topic, index) for index in indexes]}
        for topic, indexes in w.partitions()
    ]


def fetch(w: World) -> None:
    version = w.version("Fetch")
    w.send("Fetch", version, IsolationLevel=w.pick(0, 1), MaxBytes=w.pick(1, 99999, 99999), Topics=fetched_topics(w, version, 1, 160, 9999))


def fetch_in_session(w: World) -> None:
    """The limits are wide, since a broker may serve the partitions of a session in any order."""
    isolation = w.pick(0, 1, 1, 1)
    session = w.sessions[isolation, w.is_restricted]
    if not session.id or w.chance(0.05):
        session.epoch, session.version = 0, w.version("Fetch", first=7)
    body = {"Topics": fetched_topics(w, session.version, 99999) if w.chance(0.5) or not session.epoch else []}
    if session.epoch and w.chance(0.03 if body["Topics"] else 0.3):
        topic = w.topic()
        body["ForgottenTopicsData"] = [{**w.topic_key(topic, session.version >= 13, "Topic"), "Partitions": [w.partition(topic)]}]
    sent_epoch = w.mostly(session.epoch, session.epoch + 1, -1)
    response = w.send("Fetch", session.version, IsolationLevel=isolation, SessionId=session.id, SessionEpoch=sent_epoch, **body)
    if response.get("SessionId") or w.mostly(True, False):
        session.id, session.epoch = response.get("SessionId", 0), session.epoch + 1


def list_offsets(w: World) -> None:
    def partition(index: int) -> Message:
        timestamp = w.pick(-1, -2, w.pick(-3, -3, -4, -5, -6), w.pick(*range(22)), w.pick(*range(22)))
        return {"PartitionIndex": index, "Timestamp": timestamp, "CurrentLeaderEpoch": leader_epoch(w)}

    topics = [{"Name": topic, "Partitions": [partition(index) for index in indexes]} for topic, indexes in w.partitions()]
    w.send("ListOffsets", ReplicaId=-1, IsolationLevel=w.pick(0, 1), Topics=topics, TimeoutMs=10000)


def end_of_epoch(w: World) -> None:
    topic = w.topic()
    partition = {"Partition": w.partition(topic), "CurrentLeaderEpoch": leader_epoch(w), "LeaderEpoch": w.mostly(0, -1, 1)}
    w.send("OffsetForLeaderEpoch", ReplicaId=-1, Topics=[{"Topic": topic, "Partitions": [partition]}])


def delete_records(w: World) -> None:
    topic = w.topic()
    index = w.partition(topic)
    partition = {"PartitionIndex": index, "Offset": w.mostly(-1 if w.chance(0.1) else w.offset(topic, index), -2)}
    w.send("DeleteRecords", Topics=[{"Name": topic, "Partitions": [partition]}], TimeoutMs=5000)
