"""JSON values beside Python's jsonschema, under four drafts. See values.sh.

Both must give the same verdict, and what we decode and encode must be the same value. Divisors are integers, since jsonschema
divides doubles."""

import json
import sys
from typing import Any

import jsonschema
from values import Report, Schema, mutated, ours, rng

DRAFTS = {
    4: "http://json-schema.org/draft-04/schema#",
    6: "http://json-schema.org/draft-06/schema#",
    7: "http://json-schema.org/draft-07/schema#",
    2020: "https://json-schema.org/draft/2020-12/schema",
}
NAMES, NUMBERS = ["a", "b", "ab", "x1", "é"], [0, 1, 1.0, 2, -3, 2.5, 0.25, 10, 1e2, 2**53 + 1]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
PATTERNS = ["^a", "b$", "^[a-z]+$", "[0-9]", "^.$", "a|x", "\\u00e9", "^(ab?)*$"]


def value(depth: int = 2) -> Any:
    kind = rng.randrange(8 if depth else 4)
    if kind < 4:
        return rng.choice([[None, True, False], NUMBERS, NUMBERS, NAMES + ["", "abab", "😀😀"]][kind])
    if kind < 6:
        return [value(depth - 1) for _ in range(rng.randrange(4))]
    return {name: value(depth - 1) for name in rng.sample(NAMES, rng.randrange(4))}


def keywords(draft: int, depth: int) -> dict[str, Any]:
    """For each keyword, a function that makes its value."""

    def one() -> Any:
        return subschema(draft, depth - 1)

    def some() -> list[Any]:
        return [one() for _ in range(rng.randrange(1, 4))]

    def names() -> list[str]:
        return rng.sample(NAMES, rng.randrange(1, 3))

    makers = {"type": lambda: rng.choice([rng.choice(TYPES), rng.sample(TYPES, 3)]), "enum": lambda: [value(1) for _ in range(8)]}
    makers |= {f"{side}{unit}": lambda: rng.randrange(4) for side in ("min", "max") for unit in ("Length", "Items", "Properties")}
    makers |= dict.fromkeys(["minimum", "maximum"] + ["exclusiveMinimum", "exclusiveMaximum"] * (draft > 4), lambda: rng.choice(NUMBERS))
    makers |= {"multipleOf": lambda: rng.choice([1, 2, 5]), "pattern": lambda: rng.choice(PATTERNS), "required": names}
    makers |= {"uniqueItems": lambda: rng.random() < 0.8, **({"const": lambda: value(1)} if draft > 4 else {})}
    if depth == 0:
        return makers
    single = ["not", "additionalProperties"] + ["contains", "propertyNames"] * (draft > 4) + ["if", "then", "else"] * (draft > 6)
    makers |= dict.fromkeys(single, one) | dict.fromkeys(["allOf", "anyOf", "oneOf"], some)
    makers |= {"properties": lambda: {name: one() for name in names()}, "patternProperties": lambda: {rng.choice(PATTERNS): one()}}
    makers["$ref"] = lambda: "#/definitions/shared"
    if draft < 2020:
        makers["dependencies"] = lambda: {name: rng.choice([one, names])() for name in names()}
        return makers | {"items": lambda: rng.choice([lambda: schema(draft, depth - 1), some])(), "additionalItems": one}
    makers |= dict.fromkeys(["items", "unevaluatedItems", "unevaluatedProperties"], one) | {"prefixItems": some}
    makers |= {"dependentRequired": lambda: {rng.choice(NAMES): names()}, "dependentSchemas": lambda: {rng.choice(NAMES): one()}}
    return makers | dict.fromkeys(["minContains", "maxContains"], lambda: rng.randrange(3))


def schema(draft: int, depth: int) -> dict[str, Any]:
    makers = keywords(draft, depth)
    node = {keyword: makers[keyword]() for keyword in rng.sample(sorted(makers), rng.randrange(1, 3 + 2 * depth))}
    return node | {f"exclusive{name.title()}": True for name in ("minimum", "maximum") if draft == 4 and name in node and rng.randrange(2)}


def subschema(draft: int, depth: int) -> Any:
    return rng.random() < 0.5 if draft > 4 and rng.random() < 0.15 else schema(draft, depth)


def refuse_constant(name: str) -> None:
    raise ValueError(name)


def main(count: int) -> int:
    cases: list[tuple[Schema, bytes, bool]] = []
    for _ in range(3 * count):
        draft = rng.choice(list(DRAFTS))
        node = schema(draft, 2) | {"$schema": DRAFTS[draft], "definitions": {"shared": schema(draft, 0)}}
        validator = jsonschema.validators.validator_for(node)(node)
        texts = [json.dumps(value(), indent=rng.choice([None, 1]), ensure_ascii=rng.random() < 0.5).encode() for _ in range(15)]
        for text in texts + [mutated(text) for text in texts[:5]]:
            try:
                instance = json.loads(text.decode(), parse_constant=refuse_constant)
            except ValueError:
                cases.append(((json.dumps(node), {}), text, False))
            else:
                cases.append(((json.dumps(node), {}), text, validator.is_valid(instance)))
    report, questions = Report("fit", "refused"), [(source, text) for source, text, _ in cases]
    for (source, text, fits), *answers in zip(
        cases, *(ours(call, "JSON", questions) for call in ("check", "decode", "encode")), strict=True
    ):
        is_same = all(answer[0] == fits for answer in answers)
        is_same = is_same and (not fits or all(json.loads(printed) == json.loads(text) for _, printed in answers[1:]))
        report.note("fit" if fits else "refused", is_same, source, text, *answers)
    return report.finish("JSON values beside jsonschema")


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])))
