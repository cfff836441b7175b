"""Random JSON Schemas of several drafts, and small changes of them. Some are invalid on purpose.

unevaluatedProperties and unevaluatedItems are left out: the registry does not see them with the json-sKema of pom.xml."""
import copy
import json

DRAFTS = {4: "http://json-schema.org/draft-04/schema#", 7: "http://json-schema.org/draft-07/schema#", 2020: "https://json-schema.org/draft/2020-12/schema"}
COUNTS = [0, 1, 5]
SINGLE = {
    "string": {"minLength": COUNTS, "maxLength": COUNTS, "pattern": ["^a", "b+"]},
    "number": {"minimum": [-1, 0, 0.5], "maximum": [1e7, 10, 2**64], "multipleOf": [2, 4, 0.1, 0.3]},
    "array": {"minItems": COUNTS, "maxItems": COUNTS, "uniqueItems": [True, False]},
    "object": {"minProperties": COUNTS, "maxProperties": COUNTS, "required": [["a"], ["b", "a"], ["x1"]]},
}
TYPES = ["string", "number", "integer", "boolean", "null", "array", "object"]
NAMES = ["a", "b", "c", "x1"]


class Maker:
    def __init__(self, rng):
        self.rng, self.draft = rng, rng.choice([4, 7, 7, 7, 2020, 2020])
        self.modern = self.draft == 2020
        self.definitions = "$defs" if self.modern else "definitions"
        self.targets = ["#", f"#/{self.definitions}/d", "ref"]

    def keywords(self, kind, depth):
        """For each keyword of this type, a function that makes a value."""
        rng, inner = self.rng, lambda: self.schema(depth - 1)
        further = lambda: rng.choice([True, False, False, inner()])
        makers = {key: lambda values=values: rng.choice(values) for key, values in SINGLE.get("number" if kind == "integer" else kind, {}).items()}
        if kind in ("number", "integer") and self.draft > 4:
            makers["exclusiveMinimum"] = lambda: rng.choice(COUNTS)
        if kind == "object":
            makers["properties"] = lambda: {name: inner() for name in rng.sample(NAMES, rng.randrange(4))}
            makers["additionalProperties"] = further
            makers["patternProperties"] = lambda: {"^x": inner()}
            makers["dependentRequired" if self.modern else "dependencies"] = lambda: {"a": rng.sample(NAMES, rng.randrange(1, 3))}
            makers.update({"dependentSchemas": lambda: {"b": inner()}} if self.modern else {})
        if kind == "array" and self.modern:
            makers.update(items=further, prefixItems=lambda: [inner() for _ in range(rng.randrange(1, 3))])
        elif kind == "array":
            makers.update(items=lambda: rng.choice([inner(), [inner() for _ in range(rng.randrange(1, 3))]]), additionalItems=further)
        return makers

    def typed(self, kind, depth):
        node = {"type": kind} if self.rng.random() < 0.9 else {}
        for key, make in self.keywords(kind, depth).items():
            if self.rng.random() < {"properties": 0.9, "items": 0.7, "additionalProperties": 0.6, "required": 0.4}.get(key, 0.15):
                node[key] = make()
        return node

    def schema(self, depth):
        rng = self.rng
        form = rng.choice(["typed"] * 6 + ["types", "enum", "const", "ref", "empty"] + ["allOf", "anyOf", "oneOf", "not"] * (depth > 0))
        kinds = TYPES + ["object"] * 2 if depth > 0 else TYPES[:5]
        if form == "typed":
            node = self.typed(rng.choice(kinds), depth)
        elif form == "types":
            kind = rng.choice([kind for kind in kinds if kind != "null"])
            node = {**self.typed(kind, depth), "type": [kind, "null"]}
        elif form == "enum":
            node = {"enum": rng.sample(["A", "B", 1], rng.randrange(1, 4)), **rng.choice([{}, {"type": "string"}])}
        elif form.endswith("Of"):
            node = {form: [self.typed(kind, depth - 1) | {"type": kind} for kind in rng.sample(TYPES, rng.randrange(1, 4))]}
        else:
            node = {"const": {"const": rng.choice(["A", 1])}, "ref": {"$ref": rng.choice(self.targets)}, "empty": {}}.get(form)
            node = {"not": self.schema(depth - 1)} if node is None else node
        if rng.random() < 0.2:
            node.update(rng.choice([{"default": 1.50}, {"default": "x"}, {"title": 'é\n"'}]))
        return node

    def changed(self, root):
        rng, root = self.rng, copy.deepcopy(root)
        node = rng.choice(list(schemas_in(root)))
        kind = node.get("type", "string")
        makers = self.keywords(kind if isinstance(kind, str) else kind[0], 1)
        lists = [node[key] for key in ("allOf", "anyOf", "oneOf", "enum", "prefixItems", "items", "type") if isinstance(node.get(key), list)]
        how = rng.randrange(10)
        if how < 5 and node.get("properties"):
            name = rng.choice(NAMES)
            node["properties"].pop(name, None) or node["properties"].update({name: self.schema(0)})
        elif how < 6 and lists and len(lists[0]) > 1:
            lists[0].pop(rng.randrange(len(lists[0])))
        elif how < 8 and makers:
            key = rng.choice(list(makers))
            node[key] = makers[key]() if rng.random() < 0.9 else None
        elif node is not root:
            before = dict(node)
            node.clear()
            node.update(rng.choice([self.schema(1), {rng.choice(["anyOf", "oneOf"]): [{"type": "null", "title": "none"}, before]},
                                    {**before, "type": rng.choice(TYPES + ["text"])}]))
        return root


def schemas_in(node):
    if isinstance(node, dict):
        yield node
        for key, value in node.items():
            named = key in ("properties", "patternProperties", "definitions", "$defs", "dependentSchemas")
            for inner in value.values() if named and value else value if isinstance(value, list) else [value] * (not key.startswith("depend")):
                yield from schemas_in(inner)


def pair(rng):
    maker = Maker(rng)
    first = {"$schema": DRAFTS[maker.draft], **maker.typed("object", 3), maker.definitions: {"d": maker.typed("object", 1)}}
    second = maker.changed(first)
    references = [{"ref": json.dumps({"type": rng.choice(["integer"] * 9 + ["number"])})} for _ in range(2)]
    return [(json.dumps(schema, separators=(", ", ":")), given) for schema, given in zip((first, second), references)]


def may_differ(question, ours, theirs):
    """The registry counts equal alternatives once. It cannot compare an alternative that has both kinds of dependencies."""
    lists = [node.get(key) for text, _ in question for node in schemas_in(json.loads(text)) for key in ("allOf", "anyOf", "oneOf", "type")]
    has_twins = any(parts.count(part) > 1 for parts in lists if isinstance(parts, list) for part in parts)
    return len(question) == 2 and (has_twins or theirs[0] == "refused" and 'Duplicate key "dependencies"' in theirs[1][0])
