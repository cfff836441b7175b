"""Avro records beside Apache Avro for Java. See values.sh.

Both must give the same verdict. Our JSON and Java's, each encoded by us, must be the same value to Java as the record."""

import json
import os
import struct
import sys
from typing import Any

import avro_cases
from values import Answer, Report, Schema, ask, mutated, ours, rng

# The limits of Java keep a mutated count from taking its memory.
JAVA = ["java", "-Dslf4j.internal.verbosity=ERROR", "-cp", os.environ["AVRO_CLASS_PATH"]]
JAVA += [f"-Dorg.apache.avro.limits.{name}.maxLength=2000000" for name in ("collectionItems", "bytes", "string")] + ["AvroValues"]
# Java takes any byte for a boolean and any bytes for a string. It ignores the size of a block and the high bits of a number.
STRICTER = (b"a boolean is 0 or 1", b"not valid UTF-8", b"a block claims", b"is too long", b"too complex", b"nested more than")


def long(number: int) -> bytes:
    rest, data = number << 1 ^ number >> 63, b""
    while rest > 127:
        data, rest = data + bytes([rest & 127 | 128]), rest >> 7
    return data + bytes([rest])


def sized(data: bytes) -> bytes:
    return long(len(data)) + data


def string() -> bytes:
    return sized(rng.choice(["", "a", "map", "string", 'é\n"\x00😀', "NaN"]).encode())


def named_types(node: Any, found: dict[str, Any]) -> dict[str, Any]:
    """By their simple names, which avro_cases.py makes unique."""
    if isinstance(node, dict) and node.get("type") in ("record", "enum", "fixed"):
        found[node["name"]] = node
    for part in node.values() if isinstance(node, dict) else node if isinstance(node, list) else ():
        named_types(part, found)
    return found


def blocks(node: dict[str, Any], names: dict[str, Any], depth: int) -> bytes:
    data, is_map = b"", node["type"] == "map"
    for count in rng.sample([1, 2, 3], rng.randrange(3) if depth < 6 else 0):
        items = b"".join(string() * is_map + datum(node["values" if is_map else "items"], names, depth + 1) for _ in range(count))
        data += rng.choice([long(count) + items, long(-count) + sized(items)])
    return data + long(0)


def datum(node: Any, names: dict[str, Any], depth: int = 0) -> bytes:
    if depth > 12:
        raise RecursionError
    if isinstance(node, list):
        index = rng.randrange(len(node))
        return long(index) + datum(node[index], names, depth + 1)
    node = names.get(node.split(".")[-1], {"type": node}) if isinstance(node, str) else node
    real = rng.choice([0.0, -0.0, 0.1, 1e21, 1e-40, float("inf"), float("nan"), rng.uniform(-1e6, 1e6)])
    makers = {
        "null": bytes,
        "boolean": lambda: bytes([rng.randrange(2)]),
        "int": lambda: long(rng.choice([0, -1, 2**31 - 1, -(2**31), rng.randrange(1000)])),
        "long": lambda: long(rng.choice([1, 2**63 - 1, -(2**63), rng.getrandbits(50)])),
        "float": lambda: struct.pack("<f", real),
        "double": lambda: struct.pack("<d", real),
        "bytes": lambda: sized(rng.randbytes(rng.randrange(4))),
        "string": string,
        "fixed": lambda: rng.randbytes(node["size"]),
        "enum": lambda: long(rng.randrange(len(node["symbols"]))),
        "array": lambda: blocks(node, names, depth),
        "map": lambda: blocks(node, names, depth),
        "record": lambda: b"".join(datum(field["type"], names, depth + 1) for field in node["fields"]),
    }
    return makers[node["type"]]()


def records(count: int) -> list[tuple[Schema, bytes]]:
    found: list[tuple[Schema, bytes]] = []
    while len(found) < 20 * count:
        node = avro_cases.Maker(rng).record(3)
        try:
            good = [datum(node, named_types(node, {})) for _ in range(5)]
        except (RecursionError, KeyError):  # a type that never ends, or that a union has dropped
            continue
        found += [((json.dumps(node), {}), data) for data in good + [mutated(data) for data in good * 3]]
    valid = ours("check", "AVRO", found)
    return [record for record, (_, reason) in zip(found, valid, strict=True) if not reason.startswith(b"schema:")]


def value(answer: Answer) -> str:
    return json.dumps(json.loads(answer[1]), sort_keys=True) if answer[0] else repr(answer)


def is_ambiguous_decimal(answer: Answer) -> bool:
    """We neither print nor take the bytes of a decimal as a string that a person may have typed."""
    return b"without quotes" in answer[1] or b"written as text" in answer[1]


def main(count: int) -> int:
    report, questions, agreed = Report("fit", "refused", "values of ours", "values of Java"), records(count), []
    answers = ours("check", "AVRO", questions), ours("decode", "AVRO", questions), ask(JAVA, "decode AVRO", questions)
    for (schema, data), checked, decoded, theirs in zip(questions, *answers, strict=True):
        if b"StackOverflowError" in theirs[1]:  # Java cannot prepare a schema with a type that never ends, even if no record has it
            continue
        is_stricter = theirs[0] and not checked[0] and any(words in checked[1] for words in STRICTER)
        outcome = "refused only by us" if is_stricter else "fit" if theirs[0] else "refused"
        is_same = checked[0] == theirs[0] and (decoded[0] == checked[0] or is_ambiguous_decimal(decoded))
        report.note(outcome, is_stricter or is_same, schema, data.hex(), checked, decoded, theirs)
        if decoded[0] and theirs[0] and theirs[1]:  # Java prints nothing for a record without data
            agreed += [(schema, theirs, "values of ours", decoded[1]), (schema, theirs, "values of Java", theirs[1])]
    encoded = ours("encode", "AVRO", [(schema, text) for schema, _, _, text in agreed])
    again = ask(JAVA, "decode AVRO", [(schema, data) for (schema, *_), (_, data) in zip(agreed, encoded, strict=True)])
    for (schema, theirs, outcome, text), result, read in zip(agreed, encoded, again, strict=True):
        if is_ambiguous_decimal(result) and (outcome == "values of Java" or b'but found "' in result[1]):
            continue
        is_same = result[0] and (value(read) == value(theirs) or outcome == "values of ours" and has_padded_decimal(theirs, read))
        report.note(outcome, is_same, schema, text, result, theirs, read)
    return report.finish("Avro values beside Apache Avro")


def has_padded_decimal(theirs: Answer, read: Answer) -> bool:
    """Whether the only difference is a decimal with needless leading bytes, which we write in its shortest form."""

    def without_padding(answer: Answer) -> str:
        return value(answer).replace("\\u0000", "").replace("\\u00ff", "")

    return len(value(read)) < len(value(theirs)) and without_padding(read) == without_padding(theirs)


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])))
