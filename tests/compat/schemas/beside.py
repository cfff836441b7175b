#!/usr/bin/env python3
"""Asks broker/registry/formats and a reference implementation about generated schemas, and compares the answers.

    beside.py AVRO|JSON|PROTOBUF PAIRS OURS THEIRS...      THEIRS is the command of a program like OURS (schema_answers.c)

Both must refuse the same schemas, print the same texts and give the same verdicts. GENERATED_SEED=N asks about other schemas."""
import base64
import collections
import difflib
import importlib
import os
import random
import subprocess
import sys

FORMS = ("canonical", "normalized", "resolved", "serialized")


def ask(command, kind, questions):
    """A question is a list of one or two schemas, each (text, {name: text}). An answer is (word, [text])."""
    def word(text, references):
        parts = [text] + [part for reference in references.items() for part in reference]
        return ",".join(base64.b64encode(part.encode()).decode() for part in parts)

    lines = "".join(" ".join([kind] + [word(*schema) for schema in question]) + "\n" for question in questions)
    answers = [line.split(" ") for line in subprocess.run(command, input=lines, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()]
    assert len(answers) == len(questions), f"{command[0]} gave {len(answers)} answers to {len(questions)} questions"
    return [(words[0], [base64.b64decode(text).decode() for text in words[1:]]) for words in answers]


def difference(ours, theirs):
    if ours[0] != theirs[0]:
        return f"ours: {ours[0]} {ours[1][:2]}\ntheirs: {theirs[0]} {theirs[1][:2]}"
    for form, our_text, their_text in zip(FORMS, ours[1], theirs[1]) if ours[0] == "texts" else ():
        if their_text and our_text != their_text:
            lines = (text.replace(',"', ',\n"').split("\n") for text in (our_text, their_text))
            return "\n".join(difflib.unified_diff(*lines, f"{form}, ours", "theirs", lineterm=""))
    return None


def verdict(name, counts, differences):
    """Prints a TAP line. A run in which one kind of answer never came up has not shown enough."""
    for question, words in sorted(differences, key=lambda found: len(str(found[0])))[:int(os.environ.get("SHOWN", 3))]:
        for line in "\n".join([f"{text}\n{references or ''}" for text, references in question] + [words]).splitlines():
            print("#", line)
    ok = not differences and all(counts.values())
    print(f"{'ok' if ok else 'not ok'} - {name}: {len(differences)} differences in", ", ".join(f"{n} {word}" for word, n in counts.items()))
    return 0 if ok else 1


def generated(kind, count):
    cases = importlib.import_module(kind.lower() + "_cases")
    rng = random.Random(int(os.environ.get("GENERATED_SEED", 1)))
    return cases, [cases.pair(rng) for _ in range(count)]


def main(kind, count, ours, *theirs):
    cases, pairs = generated(kind, int(count))
    questions = [question for a, b in pairs for question in ([a], [b], [a, b], [b, a])]
    counts, differences, excused = collections.Counter(texts=0, refused=0, reads=0, fails=0), [], set()
    for question, our_answer, their_answer in zip(questions, ask([ours], kind, questions), ask(theirs, kind, questions)):
        words = difference(our_answer, their_answer)
        if words and (excused & {text for text, _ in question} or cases.may_differ(question, our_answer, their_answer)):
            counts["known to differ"] += 1
            if len(question) == 1:
                excused.add(question[0][0])
        elif words:
            differences.append((question, words))
        else:
            counts[our_answer[0]] += 1
    return verdict(f"{kind} beside {theirs[-1]}", counts, differences)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
