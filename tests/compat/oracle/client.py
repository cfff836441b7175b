"""One sequence at one broker: sends its requests, waits for what they set off, and cleans up."""

import socket
from typing import Any, NamedTuple

from symbols import GROUPS, SPACE, STREAMS_TOPICS, TOPICS, USER, Symbols
from wire_peer import error_codes

from broker import Broker, Message, attempts, encode, is_readable, receive, wait_for

Response = Message | str
NOT_LEADER_OR_FOLLOWER = 6
CONCURRENT_TRANSACTIONS = 51
MISSING_INTERNAL_TOPICS = 3
MAY_BLOCK = {"JoinGroup", "SyncGroup"}
IN_SHARE_SESSION = {"ShareFetch", "ShareAcknowledge"}
CHANGE_TOPICS = {"CreateTopics", "DeleteTopics", "CreatePartitions"}
CHANGE_METADATA = CHANGE_TOPICS | {"AlterConfigs", "IncrementalAlterConfigs", "CreateAcls", "DeleteAcls"}
LISTINGS = {
    "ListGroups": ("Groups", "GroupId"),
    "ListTransactions": ("TransactionStates", "TransactionalId"),
    "ListConfigResources": ("ConfigResources", "ResourceName"),
}
GROUP_RESOURCE = 32


class Request(NamedTuple):
    api: str
    version: int
    body: Message
    client_id: str = "oracle"
    is_restricted: bool = False  # sent by the sequence's user instead of the super user


class Topic(NamedTuple):
    id: str
    partitions: int


def errors_of(response: Response) -> list[int] | str:
    return response if isinstance(response, str) else sorted({code for _, code in error_codes(response) if code})


def merged_topics(topics: list[Message]) -> list[Message]:
    """A Fetch response may name a topic several times."""
    merged: dict[object, Message] = {}
    for topic in topics:
        merged.setdefault(topic.get("Topic") or topic["TopicId"], {**topic, "Partitions": []})["Partitions"] += topic["Partitions"]
    return list(merged.values())


class Client:
    def __init__(self, broker: Broker, space: str, user: str) -> None:
        self.broker, self.user = broker, user
        self.replacements = [(SPACE.encode(), space.encode()), (USER.encode(), f"User:{user}".encode())]
        self.symbols = Symbols()
        self.topics: dict[str, Topic] = {}
        self.in_flight: dict[int, tuple[Request, socket.socket]] = {}
        self.sessions: dict[tuple[str, str, str], socket.socket] = {}  # a share session ends with its connection
        self.sent: list[Request] = []
        self.left_during_rebalance = False  # of the last LeaveGroup

    # ---- requests ----

    def send(self, number: int, request: Request) -> None:
        user = self.user if request.is_restricted else ""
        if request.api == "LeaveGroup":
            self.left_during_rebalance = self.describe_classic(request.body["GroupId"])["GroupState"] == "PreparingRebalance"
        if request.api in IN_SHARE_SESSION:
            key = request.body["GroupId"], request.body["MemberId"], user
            connection = self.sessions[key] = self.sessions.get(key) or self.broker.borrow(user)
        else:
            connection = self.broker.borrow(user)
        connection.sendall(self._encode(request))
        self.in_flight[number] = request, connection
        self.sent.append(request)

    def has_response(self, number: int) -> bool:
        return is_readable(self.in_flight[number][1], 0)

    def response(self, number: int) -> Response:
        """Returns when the request has had all its effects."""
        request, connection = self.in_flight.pop(number)
        for attempt, _ in enumerate(attempts(10)):
            if attempt:
                connection.sendall(self._encode(request))
            data = receive(connection)
            if isinstance(data, str):
                connection.close()
                return data
            response = self._decode(request, data)
            if request.api != "InitProducerId" or response["ErrorCode"] != CONCURRENT_TRANSACTIONS:
                break
        if attempt and response["ErrorCode"]:
            response["HasAbortedTransaction"] = True  # although it is refused: the first try did that
        if request.api not in IN_SHARE_SESSION:
            self.broker.give_back(connection, self.user if request.is_restricted else "")
        self._await_effects(request, response)
        if request.api in LISTINGS:
            field, key = LISTINGS[request.api]
            response[field] = [item for item in response[field] if item[key].startswith(SPACE)]
        if request.api == "Fetch":
            response["Responses"] = merged_topics(response["Responses"])
        return self.symbols.abstract(response)

    def call(self, api: str, version: int, **body: Any) -> Message:
        """A request outside the sequence. The response has no symbols for ids."""
        request = Request(api, version, body)
        return self._decode(request, self.broker.exchange(self._encode(request)))

    def describe(self, kind: str, group: str) -> Message:
        return self.call(f"{kind}GroupDescribe", 0 if kind == "Streams" else 1, GroupIds=[group])["Groups"][0]

    def describe_classic(self, group: str) -> Message:
        return self.call("DescribeGroups", 0, Groups=[group])["Groups"][0]

    def has_empty_group(self, group: str) -> bool:
        kinds = [kind for kind in ("Consumer", "Streams") if any(request.api == f"{kind}GroupHeartbeat" for request in self.sent)]
        return any(self.describe(kind, group)["GroupState"] == "Empty" for kind in kinds)

    def leave(self, kind: str, group: str, member: str) -> Message:
        return self.call(f"{kind}GroupHeartbeat", int(kind != "Streams"), GroupId=group, MemberId=member, MemberEpoch=-1)

    def _encode(self, request: Request) -> bytes:
        data = encode(request.api, request.version, self.symbols.resolve(request.body), request.client_id)
        for symbol, value in self.replacements:
            data = data.replace(symbol, value)
        return data

    def _decode(self, request: Request, data: bytes) -> Message:
        for symbol, value in self.replacements:
            data = data.replace(value, symbol)
        return self.broker.read(request.api, request.version, data)

    # ---- waiting ----

    def await_dispatch(self) -> None:
        """Returns when the group coordinator has handled the requests in flight, even those that it does not answer yet.

        The broker reads them no later than the first of these two, so the second queues behind them."""
        for _ in range(2):
            self.call("LeaveGroup", 0, GroupId=GROUPS[0], MemberId="nobody")

    def _await_effects(self, request: Request, response: Message) -> None:
        api, body = request.api, request.body
        creates_topics = (
            api == "Metadata"
            and (request.version < 4 or body["AllowAutoTopicCreation"])
            and any(topic["ErrorCode"] for topic in response["Topics"])
        ) or any(status["StatusCode"] == MISSING_INTERNAL_TOPICS for status in response.get("Status") or [])
        if creates_topics or (api in CHANGE_METADATA and any(code == 0 for _, code in error_codes(response))):
            self.broker.await_metadata()
            if creates_topics or api in CHANGE_TOPICS:
                self._learn_topics()
                wait_for(f"{self.broker.name}'s new logs", self._has_opened_logs)
        elif api in ("EndTxn", "InitProducerId") and body["TransactionalId"]:
            wait_for(f"{self.broker.name}'s markers", lambda: self._has_ended(body["TransactionalId"]))
        elif api == "JoinGroup" and not body.get("MemberId"):  # a new group is described only once its record is committed
            self.call("OffsetFetch", 7, GroupId=body["GroupId"], Topics=[], RequireStable=True)  # queues behind that record
        elif api == "LeaveGroup" and not self.left_during_rebalance:
            wait_for(f"{self.broker.name}'s group to become empty", lambda: not self._is_becoming_empty(body["GroupId"]))
        elif api == "ShareGroupHeartbeat" and not response["ErrorCode"] and body["MemberEpoch"] >= 0:
            wait_for(f"{self.broker.name}'s share states", lambda: self._has_share_states(body["GroupId"]))
        elif body.get("ShareSessionEpoch") == -1:
            self._share_states(body["GroupId"])  # queues behind the release of the session's records

    def _learn_topics(self) -> None:
        names = [{"Name": name} for name in TOPICS + STREAMS_TOPICS]
        self.topics = {
            topic["Name"]: Topic(self.symbols.name(topic["Name"], topic["TopicId"]), len(topic["Partitions"]))
            for topic in self.call("Metadata", 12, Topics=names, AllowAutoTopicCreation=False)["Topics"]
            if not topic["ErrorCode"]
        }

    def _has_opened_logs(self) -> bool:
        """Skiff creates no log until its checkpoints have forgotten the logs that other sequences have just deleted."""
        topics = [{"Name": name, "PartitionIndexes": list(range(topic.partitions))} for name, topic in self.topics.items()]
        return all(code != NOT_LEADER_OR_FOLLOWER for _, code in error_codes(self.call("DescribeProducers", 0, Topics=topics)))

    def _has_ended(self, transactional_id: str) -> bool:
        (state,) = self.call("DescribeTransactions", 0, TransactionalIds=[transactional_id])["TransactionStates"]
        return not state["TransactionState"].startswith("Prepare")

    def _is_becoming_empty(self, group: str) -> bool:
        """If a member id is pending when the last member leaves, a timer of 0 ms ends the new rebalance. An earlier one keeps its timer."""
        described = self.describe_classic(group)
        return described["GroupState"] == "PreparingRebalance" and not described["Members"]

    def _share_states(self, group: str) -> dict[str, int]:
        (offsets,) = self.call("DescribeShareGroupOffsets", 0, Groups=[{"GroupId": group, "Topics": None}])["Groups"]
        return {topic["TopicName"]: len(topic["Partitions"]) for topic in offsets["Topics"]}

    def _has_share_states(self, group: str) -> bool:
        subscribed = {name for member in self.describe("Share", group)["Members"] for name in member["SubscribedTopicNames"]}
        states = self._share_states(group)
        return all(states.get(name) == self.topics[name].partitions for name in subscribed & self.topics.keys())

    # ---- cleaning up ----

    def clean_up(self) -> None:
        """Transactional ids and fetch sessions stay until they expire."""
        for connection in [*self.sessions.values(), *(connection for _, connection in self.in_flight.values())]:
            connection.close()
        apis = {request.api for request in self.sent}
        if "CreateAcls" in apis:
            anything = {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "HostFilter": None, "Operation": 1, "PermissionType": 1}
            owners = [(None, USER), (SPACE, None)]
            self.call("DeleteAcls", 3, Filters=[{**anything, "ResourceNameFilter": name, "PrincipalFilter": who} for name, who in owners])
            self.broker.await_metadata()  # the next sequence has the same user
        if "TxnOffsetCommit" in apis:  # an open transaction would bring its group back
            for name in {r.body["TransactionalId"] for r in self.sent if r.api == "TxnOffsetCommit"}:
                self.call("InitProducerId", 4, TransactionalId=name, TransactionTimeoutMs=1000)
        for group in {r.body.get("GroupId") for r in self.sent} & set(GROUPS):
            self._delete_group(group, apis)
        resources = [resource for r in self.sent if r.api.endswith("AlterConfigs") for resource in r.body["Resources"]]
        if groups := {resource["ResourceName"] for resource in resources if resource["ResourceType"] == GROUP_RESOURCE}:
            self.call("AlterConfigs", 2, Resources=[{"ResourceType": GROUP_RESOURCE, "ResourceName": group} for group in groups])
        if self.topics:
            self.call("DeleteTopics", 5, TopicNames=list(self.topics), TimeoutMs=10000)

    def _delete_group(self, group: str, apis: set[str]) -> None:
        for kind in ("Consumer", "Share", "Streams"):
            if f"{kind}GroupHeartbeat" in apis:
                for member in self.describe(kind, group)["Members"]:
                    self.leave(kind, group, member["MemberId"])
        if "JoinGroup" in apis:
            members = [member["MemberId"] for member in self.describe_classic(group)["Members"]]
            members += [value for value in self.symbols.values.values() if isinstance(value, str)]
            self.call("LeaveGroup", 3, GroupId=group, Members=[{"MemberId": member} for member in set(members)])
        self.call("DeleteGroups", 2, GroupsNames=[group])
