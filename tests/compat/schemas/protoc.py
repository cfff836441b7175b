#!/usr/bin/env python3
"""broker/registry/formats and protoc agree on what a .proto file means.

    protoc.py FILES OURS [THEIRS...]      with THEIRS, the texts that we make of protoc's descriptors are compared with that program's

Descriptors are compared without what a registry does not keep (the file's name, custom options) and without the order of declarations."""
import base64
import collections
import pathlib
import subprocess
import sys
import tempfile

import beside

META = """syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
extend google.protobuf.FieldOptions { Meta field_meta = 1088; }"""


def protoc(folder, *arguments, given=b""):
    done = subprocess.run(["protoc", "-I.", *arguments], cwd=folder, input=given, capture_output=True)
    if done.returncode:
        sys.exit("not ok - protoc refuses: " + "\n".join(line for line in done.stderr.decode().splitlines() if "warning" not in line.lower())[:2000])
    return done.stdout


def compiled(folder, texts):
    """The descriptor of each text."""
    for i, text in enumerate(texts):
        (folder / f"{i}.proto").write_text(text)
    protoc(folder, "-oset", *(f"{i}.proto" for i in range(len(texts))))
    rest, descriptors = (folder / "set").read_bytes(), []
    while rest:
        end = next(i for i in range(1, 6) if rest[i] < 128) + 1
        size = sum((byte & 127) << 7 * i for i, byte in enumerate(rest[1:end]))
        descriptors.append(rest[end:end + size])
        rest = rest[end + size:]
    return descriptors


def meaning(lines):
    """One block of protoc's text format, sorted, with the names of oneofs and imports in place of their indexes."""
    entries = []
    for line in lines:
        if line == "}":
            break
        entries.append((line[:-2], meaning(lines)) if line.endswith(" {") else tuple(line.split(": ", 1)))
    oneofs, imports = ([value for key, value in entries if key == wanted] for wanted in ("oneof_decl", "dependency"))

    def named(key, value):
        if key == "field":
            return [(k, str(oneofs[int(v)]) if k == "oneof_index" else v) for k, v in value]
        return imports[int(value)] if key == "public_dependency" else value

    def counts(key, value):
        is_derived = key == "json_name" and not value.startswith('"j')
        is_file_name = key == "name" and value.endswith(('.proto"', '"default"'))
        return not (key.isdigit() or is_derived or is_file_name or (key, value) in (("options", []), ("syntax", '"proto2"')))

    return sorted(((key, named(key, value)) for key, value in entries if counts(key, value)), key=str)


def meanings(folder, descriptors):
    framed = b"".join(b"\n" + bytes([len(d) & 127 | 128, len(d) >> 7 & 127 | 128, len(d) >> 14]) + d for d in descriptors)
    text = protoc(folder, "--decode=google.protobuf.FileDescriptorSet", "confluent/meta.proto", given=framed).decode()
    lines = (line.strip() for line in text.splitlines())
    return [meaning(lines) for _ in lines]


def main(count, ours, *theirs):
    cases, pairs = beside.generated("PROTOBUF", int(count))
    written, status = [[first] for first, _ in pairs], 0
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "confluent").mkdir()
        (folder / "confluent/meta.proto").write_text(META)
        (folder / "ref").write_text(cases.LIBRARY)
        descriptors = compiled(folder, [text for (text, _), in written])
        expected = meanings(folder, descriptors)
        sent = [[(base64.b64encode(descriptor).decode(), {"ref": cases.LIBRARY})] for descriptor in descriptors]
        for source, questions in (("text", written), ("descriptor", sent)):
            answers = beside.ask([ours], "PROTOBUF", questions)
            assert all(word == "texts" for word, _ in answers), next(answer for answer in answers if answer[0] != "texts")
            forms = {"serialized": [base64.b64decode(texts[3]) for _, texts in answers],
                     "normalized": compiled(folder, [texts[1] for _, texts in answers])}
            if source == "text":  # from a descriptor it has entry messages, which protoc does not take in a text
                forms["canonical"] = compiled(folder, [texts[0] for _, texts in answers])
            for form, made in forms.items():
                found = [(question, f"ours:   {a}\nprotoc: {b}") for question, a, b in zip(written, meanings(folder, made), expected, strict=True) if a != b]
                status |= beside.verdict(f"PROTOBUF beside protoc, {source} to {form}", collections.Counter(files=len(made)), found)
    if theirs:
        sent = [question for question, ((text, _),) in zip(sent, written) if " group " not in text]  # the registry makes a message of a group
        words = map(beside.difference, beside.ask([ours], "PROTOBUF", sent), beside.ask(theirs, "PROTOBUF", sent), strict=True)
        status |= beside.verdict(f"descriptors beside {theirs[-1]}", collections.Counter(files=len(sent)), [found for found in zip(sent, words) if found[1]])
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
