"""A sequence as text, with Kafka's responses, which can be replayed on one broker without the generator.

    > NUMBER API VERSION CLIENT-ID super|user BODY      a request
    < NUMBER [ERROR CODES]                              the response to it has these errors
    < NUMBER {FIELDS}                                   the response has these fields
"""

import ast
from collections.abc import Iterator
from typing import Any

from client import MAY_BLOCK, Client, Request, errors_of
from comparison import Difference, Exchange


def write(history: list[Exchange], difference: Difference) -> Iterator[str]:
    for number, exchange in enumerate(history):
        api, version, body, client_id, is_restricted = exchange.request
        yield f"> {number} {api} {version} {client_id} {'user' if is_restricted else 'super'} {body}"
        for earlier, other in enumerate(history):
            if other.answered_after == number and other.response is not None:
                yield f"< {earlier} {difference.expected if earlier == difference.number else errors_of(other.response)!r}"


def project(value: Any, pattern: Any) -> Any:
    """The fields of `value` that `pattern` has."""
    if isinstance(value, dict) and isinstance(pattern, dict):
        return {name: project(value.get(name), inner) for name, inner in pattern.items()}
    if isinstance(value, list) and isinstance(pattern, list) and len(value) == len(pattern):
        return list(map(project, value, pattern, strict=True))
    return value


def replay(lines: list[str], client: Client) -> str:
    """The first response that is not as written, or nothing."""
    for line in lines:
        direction, number, rest = line.split(maxsplit=2)
        if direction == ">":
            api, version, client_id, user, body = rest.split(maxsplit=4)
            client.send(int(number), Request(api, int(version), ast.literal_eval(body), client_id, user == "user"))
            if api in MAY_BLOCK:
                client.await_dispatch()
            continue
        expected, response = ast.literal_eval(rest), client.response(int(number))
        actual = project(response, expected) if isinstance(expected, dict) else errors_of(response)
        if actual != expected:
            return f"response {number} is {actual}, not {expected}"
    return ""
