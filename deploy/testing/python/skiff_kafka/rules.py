"""Tracks the rules of fault blocks. A node that ends forgets its rules, hits and ids, and a paused one misses a removal."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any


@dataclass
class Rule:
    nodes: set[int]  # that have it
    hit: bool = False
    closed: bool = False


class Rules:
    def __init__(self, http: Callable[[str, str, object], Any], delete: Callable[[int], Any], running: Callable[[], set[int]]) -> None:
        self._http = http
        self._delete = delete
        self._running = running
        self._by_id: dict[int, Rule] = {}
        self._lock = threading.Lock()

    def add(self, fault: object) -> Rule:
        with self._lock:
            # Restarted nodes may choose an id that a paused one still has.
            while (rule_id := self._http("POST", "/faults", fault)["id"]) in self._by_id:
                self._delete(rule_id)
            rule = self._by_id[rule_id] = Rule(self._running())
            return rule

    def close(self, rule: Rule) -> None:
        with self._lock:
            rule.closed = True
            self._remove_closed()

    @contextmanager
    def around_command(self, verb: str, node: int) -> Iterator[None]:
        with self._lock:
            if node in self._running() and any(node in rule.nodes and not rule.hit for rule in self._by_id.values()):
                for status in self._http("GET", "/faults", None)["faults"]:
                    if status["hits"] and status["id"] in self._by_id:
                        self._by_id[status["id"]].hit = True
            if verb in ("kill", "restart"):
                for rule in self._by_id.values():
                    rule.nodes.discard(node)
            yield
            self._remove_closed()

    def _remove_closed(self) -> None:
        for rule_id, rule in list(self._by_id.items()):
            if rule.closed and rule.nodes & self._running():
                rule.nodes -= self._running()
                rule.hit |= self._delete(rule_id)["hits"] > 0
            if not rule.nodes:
                del self._by_id[rule_id]
