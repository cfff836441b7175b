"""Protobuf records beside Google's library for Python. See values.sh.

Both must give the same verdict and the same JSON, and the library must read what we encode from its JSON as the same message."""

import importlib.resources
import json
import pathlib
import struct
import sys
import tempfile
import warnings
from typing import Any

import protobuf_cases
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import DecodeError, Message
from google.protobuf.unknown_fields import UnknownFieldSet
from grpc_tools import protoc
from protoc import META
from values import Report, Schema, mutated, ours, rng

WELL_KNOWN = {
    "protobuf/duration": "Duration",
    "protobuf/empty": "Empty",
    "protobuf/field_mask": "FieldMask",
    "protobuf/struct": "Struct Value ListValue",
    "protobuf/wrappers": "DoubleValue FloatValue Int64Value UInt64Value Int32Value UInt32Value BoolValue StringValue BytesValue",
    "protobuf/any": "Any",
    **{f"type/{name.lower()}": name for name in "Color Date DateTime DayOfWeek Decimal Expr Fraction Interval LatLng Money".split()},
    **{f"type/{name.lower()}": name for name in "Month Quaternion TimeOfDay".split()},
    **{f"type/{name.lower()}": name.replace("_", "") for name in "Calendar_Period Phone_Number Postal_Address".split()},
}
# The library takes the first two for unknown fields, and drops the bits of a number beyond 64.
STRICTER = (b"but its type needs", b"has no value", b"is too long")


def generated_file(number: int) -> str:
    maker, paths = protobuf_cases.Maker(rng, f"p{number}"), rng.sample(sorted(WELL_KNOWN), 3)
    for path in paths:
        maker.types.append(f"google.{path.split('/')[0]}.{rng.choice(WELL_KNOWN[path].split())}")
    return maker.file() + "".join(f'\nimport "google/{path}.proto";' for path in paths)


def compiled(texts: list[str]) -> list[Descriptor]:
    """The first message of each file."""
    pool = descriptor_pool.DescriptorPool()
    with tempfile.TemporaryDirectory() as name:
        folder, packages = pathlib.Path(name), pathlib.Path(str(importlib.resources.files("grpc_tools"))).parent
        (folder / "confluent").mkdir()
        files = {"confluent/meta.proto": META, "ref": protobuf_cases.LIBRARY, **{f"{i}.proto": text for i, text in enumerate(texts)}}
        for path, text in files.items():
            (folder / path).write_text(text if "syntax" in text else 'syntax = "proto2";' + text)
        includes = [f"-I{path}" for path in (folder, packages / "grpc_tools/_proto", packages)]
        (folder / "all.proto").write_text('syntax = "proto3";' + "".join(f'import public "{i}.proto";' for i in range(len(texts))))
        assert protoc.main(["protoc", *includes, f"-o{folder}/set", "--include_imports", "all.proto"]) == 0
        descriptors = descriptor_pb2.FileDescriptorSet.FromString((folder / "set").read_bytes()).file
    for file in descriptors:
        pool.Add(file)
    firsts = {file.name: f"{file.package}.{file.message_type[0].name}" for file in descriptors if file.message_type}
    return [pool.FindMessageTypeByName(firsts[f"{i}.proto"]) for i in range(len(texts))]


def scalar(field: FieldDescriptor) -> Any:
    choices = {
        field.CPPTYPE_INT32: [0, -1, 2**31 - 1, -(2**31), 500000000, 1000],
        field.CPPTYPE_INT64: [0, -1, 2**63 - 1, -(2**63), rng.randrange(-(2**35), 2**37)],
        field.CPPTYPE_UINT32: [0, 1, 2**32 - 1],
        field.CPPTYPE_UINT64: [0, 1, 2**64 - 1],
        field.CPPTYPE_DOUBLE: [0.0, -0.0, 0.1, 1e300, float("nan"), rng.random()],
        field.CPPTYPE_FLOAT: [0.0, 0.1, float("-inf"), rng.random()],
        field.CPPTYPE_BOOL: [False, True],
        field.CPPTYPE_STRING: [b"", rng.randbytes(4)] if field.type == field.TYPE_BYTES else ["", "a_b.c", 'é\n"😀'],
    }
    return rng.choice([value.number for value in field.enum_type.values] if field.enum_type else choices[field.cpp_type])


def fill(message: Message, depth: int = 0) -> Message:
    message.SetInParent()
    if message.DESCRIPTOR.full_name == "google.protobuf.Any":
        inner = message_factory.GetMessageClass(message.DESCRIPTOR.file.pool.FindMessageTypeByName("lib.Shared"))
        message.Pack(fill(inner(), depth + 1))
        return message
    for field in message.DESCRIPTOR.fields:
        kind = field.message_type
        if depth > 5 or rng.random() < (0.02 if field.is_required else 0.3 + depth / 8):
            continue
        holder = getattr(message, field.name)
        for _ in range(rng.randrange(3) if field.is_repeated else 1):
            if kind and kind.GetOptions().map_entry and kind.fields[1].message_type:
                fill(holder[scalar(kind.fields[0])], depth + 1)
            elif kind and kind.GetOptions().map_entry:
                holder[scalar(kind.fields[0])] = scalar(kind.fields[1])
            elif kind:
                fill(holder.add() if field.is_repeated else holder, depth + 1)
            elif field.is_repeated:
                holder.append(scalar(field))
            else:
                setattr(message, field.name, scalar(field))
    return message


def parsed(descriptor: Descriptor, data: bytes) -> Message | None:
    try:
        message = message_factory.GetMessageClass(descriptor).FromString(data)
    except DecodeError:
        return None
    return message if message.IsInitialized() else None


def library_json(message: Message | None) -> str | None:
    """None if the mapping has no form for it, such as a Timestamp beyond the year 9999."""
    try:
        return message and json_format.MessageToJson(message, descriptor_pool=message.DESCRIPTOR.file.pool, indent=None)
    except (json_format.Error, ValueError, TypeError, DecodeError):
        return None


def is_same_json(a: Any, b: Any) -> bool:
    """A float may be printed with other digits. The library also prints extensions."""
    if isinstance(a, dict) and isinstance(b, dict):
        return a.keys() == {key for key in b if not key.startswith("[") or key in a} and all(is_same_json(a[key], b[key]) for key in a)
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(map(is_same_json, a, b, strict=True))
    if isinstance(a, float) and isinstance(b, float) and a != b and max(abs(a), abs(b)) < 3.5e38:
        return struct.pack("f", a) == struct.pack("f", b)
    return a == b and isinstance(a, bool) == isinstance(b, bool)


def has_dropped_entry(message: Message) -> bool:
    """Unlike those for Java and C++, this library takes a whole map entry for unknown if that has an unknown field."""
    return has_unknown_value(message, 2)


def has_value_beyond_enum(text: str, descriptor: Descriptor, data: bytes) -> bool:
    """A file without "syntax" may be an edition for us, whose enums are open. The library takes such a value for unknown."""
    try:
        return "syntax" not in text and has_unknown_value(message_factory.GetMessageClass(descriptor).FromString(data), 0)
    except (DecodeError, UnicodeDecodeError):
        return False


def has_unknown_value(message: Message, wire_type: int) -> bool:
    """Whether the library has set aside a value of a field that it knows."""
    fields = message.DESCRIPTOR.fields_by_number
    if any(unknown.field_number in fields and unknown.wire_type == wire_type for unknown in UnknownFieldSet(message)):
        return True
    for field, value in message.ListFields():
        parts = (value.values() if hasattr(value, "values") else value) if field.is_repeated else [value]
        if any(isinstance(part, Message) and has_unknown_value(part, wire_type) for part in parts):
            return True
    return False


def main(count: int) -> int:
    warnings.simplefilter("ignore")
    texts, cases = [generated_file(i) for i in range(count)], []
    for text, descriptor in zip(texts, compiled(texts), strict=True):
        good = [fill(message_factory.GetMessageClass(descriptor)()).SerializePartialToString() for _ in range(5)]
        merged = [a + b for a, b in zip(good, good[1:], strict=False)]
        schema: Schema = (text, {"ref": protobuf_cases.LIBRARY})
        cases += [(schema, descriptor, data) for data in good + merged + [mutated(data) for data in good * 2]]
    questions = [(schema, b"\0" + data) for schema, _, data in cases]
    report, agreed = Report("fit", "refused", "decoded", "encoded"), []
    answers = ours("check", "PROTOBUF", questions), ours("decode", "PROTOBUF", questions)
    for (schema, descriptor, data), checked, decoded in zip(cases, *answers, strict=True):
        message = parsed(descriptor, data)
        if checked[0] and decoded[0] and has_value_beyond_enum(schema[0], descriptor, data):
            report.note("with a value beyond its enum", True, schema)
            continue
        is_stricter = message is not None and not checked[0] and any(words in checked[1] for words in STRICTER)
        outcome = "refused only by us" if is_stricter else "refused" if message is None else "fit"
        report.note(outcome, is_stricter or checked[0] == decoded[0] == (message is not None), schema, data.hex(), checked, decoded)
        theirs = library_json(message) if decoded[0] else None
        # A string of proto2 that is not UTF-8 has no common form.
        if theirs and b"\\ufffd" not in decoded[1]:
            is_same = is_same_json(json.loads(decoded[1]), json.loads(theirs))
            is_excused = not is_same and has_dropped_entry(message)
            report.note("with a dropped map entry" if is_excused else "decoded", is_same or is_excused, schema, data.hex(), decoded, theirs)
            agreed += [(schema, descriptor, theirs)] * ('"[' not in theirs)
    encoded = ours("encode", "PROTOBUF", [(schema, theirs.encode()) for schema, _, theirs in agreed])
    for (schema, descriptor, theirs), (fits, data) in zip(agreed, encoded, strict=True):
        again = library_json(parsed(descriptor, data[1:])) if fits else None
        report.note("encoded", bool(again) and is_same_json(json.loads(again), json.loads(theirs)), schema, theirs, data, again)
    return report.finish("Protobuf values beside Google's library")


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])))
