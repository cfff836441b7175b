"""Random Avro schemas, and small changes of them. Some are invalid on purpose."""
import copy
import json

PRIMITIVES = {"null": None, "boolean": True, "int": -7, "long": 2**40, "float": 0.1, "double": 1.5e7, "bytes": "", "string": 'é\n"\x01/😀'}
VALUES = [None, False, 0, 2**31, 1.25, 1e-4, 1e21, -0.0, "A", [], [1], {}, {"b": 1, "a": [2.0]}]
LOGICAL = [("int", "date"), ("long", "timestamp-millis"), ("string", "uuid"), ("string", "date"), ("bytes", "decimal")]


class Maker:
    def __init__(self, rng, prefix="T"):
        self.rng, self.prefix, self.names = rng, prefix, []

    def sometimes(self, into, key, values, chance=0.15):
        if self.rng.random() < chance:
            into[key] = self.rng.choice(values)

    def decorated(self, node):
        self.sometimes(node, "doc", ["", "words"])
        for key in ("z", "connect.name"):
            self.sometimes(node, key, VALUES, 0.1)
        members = list(node.items())
        self.rng.shuffle(members)
        return dict(members)

    def named(self, kind, space):
        node = {"type": kind, "name": f"{self.prefix}{len(self.names)}"}
        self.sometimes(node, "namespace", ["a", "a.b"], 0.4)
        self.sometimes(node, "aliases", [["T9", "T1"], ["a.T0", "T2", "T2"], []])
        space = node.get("namespace", space)
        self.names.append(f"{space}.{node['name']}" if space else node["name"])
        return node, space

    def field(self, name, depth, space):
        node = {"name": name, "type": self.type(depth, space)}
        first = node["type"][0] if isinstance(node["type"], list) and node["type"] else node["type"]
        if isinstance(first, str) and first in PRIMITIVES:
            self.sometimes(node, "default", [PRIMITIVES[first]] + [3] * (first in ("float", "double")), 0.5)
        self.sometimes(node, "order", ["ascending", "DESCENDING", "ignore"], 0.1)
        self.sometimes(node, "aliases", [["old"], ["y", "f0"]], 0.05)
        return self.decorated(node)

    def record(self, depth, space=""):
        node, space = self.named("record", space)
        node["fields"] = [self.field(f"f{i}", depth - 1, space) for i in range(self.rng.randrange(5))]
        return self.decorated(node)

    def type(self, depth, space=""):
        rng = self.rng
        kind = rng.choice(["plain", "plain", "logical", "name", "enum", "fixed"] + ["record", "array", "map", "union", "union"] * (depth > 0))
        if kind == "record":
            return self.record(depth, space)
        if kind == "union":
            branches = [self.type(depth - 1, space) for _ in range(rng.randrange(1, 3))]
            return ["null"] * rng.randrange(2) + [branch for branch in branches if not isinstance(branch, list) and branch != "null"] or ["int"]
        if kind in ("array", "map"):
            return self.decorated({"type": kind, "items" if kind == "array" else "values": self.type(depth - 1, space)})
        if kind == "logical":
            node = dict(zip(("type", "logicalType"), rng.choice(LOGICAL)))
            self.sometimes(node, "precision", [4, 0], 0.7)
            self.sometimes(node, "scale", [0, 2, 9], 0.5)
            return self.decorated(node)
        if kind in ("enum", "fixed"):
            node, _ = self.named(kind, space)
            node.update({"size": rng.choice([4, 16])} if kind == "fixed" else {"symbols": ["A"] + rng.sample("BCD", rng.randrange(3))})
            self.sometimes(node, "default", ["A"], 0.3)
            return self.decorated(node)
        visible = [name for name in self.names if "." in name or not space]
        return rng.choice(visible if kind == "name" and visible else list(PRIMITIVES))


def slots(node):
    """Every (container, key) that holds a type, a field or a symbol."""
    if isinstance(node, (dict, list)):
        for key in range(len(node)) if isinstance(node, list) else [k for k in ("type", "fields", "items", "values", "symbols") if k in node]:
            if node[key] not in ("record", "enum", "fixed", "array", "map"):
                yield node, key
            yield from slots(node[key])


def changed(rng, schema):
    root = [copy.deepcopy(schema)]
    parent, key = rng.choice(list(slots(root)))
    node, maker, how = parent[key], Maker(rng, "N"), rng.randrange(8)
    if isinstance(node, dict) and "name" in node and how < 4:
        if how < 2:
            node["aliases"] = [node["name"]] * how
            node["name"] = rng.choice(["other", "other", "x.other", "1st"])
        else:
            node.update(rng.choice([{"size": 5}, {"namespace": "moved"}, {"default": rng.choice(VALUES)}]))
    elif key == "fields":
        node.insert(rng.randrange(len(node) + 1), maker.field("added", 1, ""))
    elif isinstance(parent, list) and parent is not root and how < 6:
        del parent[key]
    elif isinstance(node, str) and node in PRIMITIVES and how < 5:
        parent[key] = rng.choice(["long", "double", "bytes", "string"])
    else:
        parent[key] = rng.choice([["null", node], maker.type(1)])
    return root[0]


def pair(rng):
    """Two schemas, each as (text, {name: text})."""
    maker, references = Maker(rng), {}
    if rng.random() < 0.25:
        references["ref"] = json.dumps(maker.record(2, ""))
    first = maker.record(3) if rng.random() < 0.8 else maker.type(3)
    second = changed(rng, first)
    return [(json.dumps(schema, indent=rng.choice([None, 1]), ensure_ascii=rng.random() < 0.5), references) for schema in (first, second)]


def may_differ(question, ours, theirs):
    """When the registry normalizes, it drops or stumbles over a default that is not for a union's first branch, and over an empty union.
    It does not sort a type that it takes out of a reference, and puts ? for a character that is no byte. Java before 19 prints 2^31 as a
    float with a digit too many."""
    if ours[0] == theirs[0] == "texts":
        ours_blurred, theirs_blurred = (texts[1].replace("😀", "?").replace("2.14748365E9", "2.1474836E9") for _, texts in (ours, theirs))
        if ours[1][0:3:2] == theirs[1][0:3:2] and ours_blurred == theirs_blurred:
            return True
        drops_default = ours[1][1].count('"default"') > theirs[1][1].count('"default"')
        return ours[1][0] == theirs[1][0] and theirs[1][1] != "" and (drops_default or question[0][1] and sorted(ours[1][1]) == sorted(theirs[1][1]))
    return theirs[0] == "refused" and "IndexOutOfBounds" in theirs[1][0]
