"""Random .proto files that protoc takes, and small changes of them, which it may not."""
import re

SCALARS = "double float int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string bytes".split()
DEFAULTS = {"int32": "-7", "uint64": "0x10", "double": "1.50", "float": "-inf", "bool": "true", "string": r'"é\n\"" ' + "'x'"}
FILE_OPTIONS = ['java_package = "a.b"', "optimize_for = CODE_SIZE", "java_multiple_files = true", "go_package = 'x/y'", "deprecated = false"]
FIELD_OPTIONS = ["deprecated = true", 'json_name = "j{}"', '(confluent.field_meta).tags = "PII"', '(confluent.field_meta).tags = "X"',
                 '(confluent.field_meta).doc = "d"', "(lib.rank) = 0x1F", "(lib.shape).size = 2.50", '(lib.shape).names = "n"']
MESSAGE_OPTIONS = ["deprecated = true", '(confluent.message_meta) = { tags: ["b", "a"] doc: "d"; params { key: "scale" value: "2" } }']
LIBRARY = """syntax = "proto3"; package lib; import "google/protobuf/descriptor.proto";
message Shared { int32 id = 1; Inner inner = 2; message Inner { string text = 1; Shared back = 2; } }
enum Level { LOW = 0; }
message Shape { double size = 1; repeated string names = 2; }
extend google.protobuf.FieldOptions { int32 rank = 50001; Shape shape = 50002; }"""


class Maker:
    def __init__(self, rng, package):
        self.rng, self.package, self.count, self.proto3 = rng, package, 0, rng.random() < 0.6
        self.types = ["lib.Shared", ".lib.Level", "google.protobuf.Timestamp"]

    def name(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def some(self, choices, chance):
        return [choice for choice in self.rng.sample(choices, len(choices)) if self.rng.random() < chance]

    def block(self, head, lines):
        return head + " {" + "".join(self.rng.choice([" ", "\n", " // c\n", "\n/* { */\n"]) + line for line in lines) + " }"

    def field(self, number, types, in_oneof=False):
        rng, name = self.rng, self.name("my_f")
        kind = rng.choice(SCALARS if rng.random() < 0.6 else types)
        options = [option.format(number) for option in self.some(FIELD_OPTIONS, 0.06)]
        label = "" if in_oneof else rng.choice(["optional ", "repeated ", "" if self.proto3 else "required "])
        if not in_oneof and rng.random() < 0.15:
            label, kind = "", f"map<{rng.choice(['string', 'int32'])},{kind}>"
        elif not self.proto3 and label != "repeated " and kind in DEFAULTS:
            options.insert(0, "default = " + DEFAULTS[kind])
        return f"{label}{kind} {name} = {number}{' [' + ', '.join(options) + ']' if options else ''};"

    def enum(self, name):
        constants = [f"{self.name('C')} = {number};" for number in [0] + self.some([1, 2, 3], 0.5)]
        constants += self.some([f"{self.name('C')} = 7 [deprecated = true];", "reserved 9, 20 to 30;", 'reserved "OLD";', "option deprecated = true;"], 0.2)
        return self.block(f"enum {name}", constants)

    def message(self, name, types, depth):
        rng, lines = self.rng, []
        nested = [self.name(kind) for kind in self.some(["M", "M", "E"], 0.3 * (depth > 0))]
        types = types + nested
        numbers = rng.sample(range(1, 12), 11)
        lines += [self.enum(inner) if inner[0] == "E" else self.message(inner, types, depth - 1) for inner in nested]
        lines += [self.field(numbers.pop(), types) for _ in range(rng.randrange(5))]
        for _ in self.some([1, 2], 0.3):
            lines.append(self.block(f"oneof {self.name('o')}", [self.field(numbers.pop(), types, True) for _ in range(rng.randrange(1, 4))]))
        lines += [f"option {option};" for option in self.some(MESSAGE_OPTIONS, 0.1)]
        lines += self.some(["reserved 30, 20 to 25;", 'reserved "z", "y";', ";"], 0.1)
        if not self.proto3:
            lines += self.some([f"extensions 100 to max, 50; extend {name} {{ optional int32 {self.name('x')} = 100; }}",
                                f"optional group {self.name('G')} = 40 {{ optional int32 a = 2; optional bool b = 1; }}"], 0.1)
        rng.shuffle(lines)
        return self.block(f"message {name}", lines)

    def file(self):
        rng = self.rng
        names = [self.name(kind) for kind in ["M"] + self.some(["M", "E"], 0.5)]
        types = self.types + names + [f"{self.package}.{names[0]}"]
        lines = [self.enum(name) if name[0] == "E" else self.message(name, types, 2) for name in names]
        lines += [f"option {option};" for option in self.some(FILE_OPTIONS, 0.15)]
        lines += [f'import {rng.choice(["", "public "])}"ref";', 'import "google/protobuf/timestamp.proto";', 'import "confluent/meta.proto";']
        lines += self.some([f"service S {{ rpc A (stream {names[0]}) returns (lib.Shared) {{ option deprecated = true; }}"
                            f" rpc B ({names[0]}) returns (stream {names[0]}); }}"], 0.1)
        rng.shuffle(lines)
        syntax = 'syntax = "proto3";' if self.proto3 else rng.choice(["", "syntax='proto2';"])
        return "\n".join([syntax, f"package {self.package};"] + lines)


def changed(rng, text):
    field = r"(?:optional |required |repeated )?(?:map<[^>]*>|[\w.]+) my_f\d+ = \d+[^;]*;"
    bare = lambda match: re.sub("^(optional|required|repeated) ", "", match)
    rules = [
        (field, lambda match: ""),
        (field, lambda match: f"{match} {rng.choice(['optional', 'required'])} int32 added = 15;"),
        (field, lambda match: f"{rng.choice(['optional', 'repeated'])} {bare(match)}"),
        (r"(?<=[;{]\s)" + field, lambda match: f"oneof moved {{ {bare(match)} }}"),
        (rf"{field}\s{field}", lambda match: "oneof moved { " + " ".join(map(bare, re.findall(field, match))) + " }"),
        (r"\} oneof \w+ \{", lambda match: ""),
        (r"oneof \w+ \{[^{}]*\}", lambda match: rng.choice(["", match[match.index("{") + 1:-1], match.replace("oneof o", "oneof p")])),
        (r"[\w.]+(?=>? my_f)", lambda match: rng.choice(SCALARS + ["M1", "lib.Level", "lib.Shared.Inner", "Missing"])),
        (r"\bM\d+\b", lambda match: "Renamed"),
        (r"(?<=package )\w+", lambda match: "other"),
    ]
    pattern, replacement = rng.choice(rules)
    matches = list(re.finditer(pattern, text))
    if not matches:
        return changed(rng, text)
    match = rng.choice(matches)
    return text[:match.start()] + replacement(match.group()) + text[match.end():]


def pair(rng):
    first = Maker(rng, f"p{rng.getrandbits(48)}.v1").file()
    if rng.random() < 0.1:
        return (first, {"ref": LIBRARY}), (first, {"ref": LIBRARY.replace("string text", rng.choice(["bytes text", "int32 text"]))})
    return (first, {"ref": LIBRARY}), (changed(rng, first), {"ref": LIBRARY})


def differs_by_default(text, ours, theirs):
    """The registry prints a default as its field's type suggests. So it quotes only that of a string, and cannot read the others again if
    they need quotes. It normalizes no number that is the default of a boolean or an enum, and it takes that of bytes for a number."""
    fields = re.findall(r"([\w.]+) (my_f\d+) = \d+ \[default = (.)", text)
    if theirs[0] == "refused":
        return "expected a word" in theirs[1][0] and any(kind != "string" and first == '"' for kind, _, first in fields)
    names = "|".join(name for kind, name, _ in fields if kind in ("bool", "bytes") or kind not in SCALARS)
    masked = lambda printed: re.sub(rf"( (?:{names}) = [^;]*default = )[^,\]\n]+", r"\1", printed)
    return bool(names) and all(masked(our) == masked(their) for our, their in zip(ours[1], theirs[1]) if their)


def may_differ(question, ours, theirs):
    """We refuse some new schemas that no client could load. An empty oneof leaves an empty line in the registry's normalized text."""
    if ours[0] == "texts" and differs_by_default(question[0][0], ours, theirs):
        return True
    if ours[0] == theirs[0] == "texts":
        return ours[1][0] == theirs[1][0] and bool(re.search(r"oneof \w+ \{\}", ours[1][0]))
    return ours[0] == "refused" and bool(re.search("defined twice|two fields named|the same number", ours[1][0]) or
                                         "is not defined" in ours[1][0] and any("map<" in text for text, _ in question))
