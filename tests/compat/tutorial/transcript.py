"""Reads transcripts, and compares output with them. README.md has the format."""
import re
from dataclasses import dataclass, field

ANYTHING = "…"


@dataclass
class Step:
    line: int
    command: str
    is_repeated: bool
    stdout: list = field(default_factory=list)
    stderr: list = field(default_factory=list)
    status: int = 0

    def accepts(self, status, stdout, stderr):
        return status == self.status and matches(self.stdout, stdout) and (not self.stderr or matches(self.stderr, stderr))


@dataclass
class Transcript:
    name: str
    is_page: bool
    title: str = ""
    needs: list = field(default_factory=list)
    steps: list = field(default_factory=list)


def matches_line(expected, line):
    if expected.startswith("~ "):
        return re.fullmatch(expected[2:], line)
    return re.fullmatch(".*".join(map(re.escape, expected.split(ANYTHING))), line)


def matches(expected, output):
    lines = [line.rstrip() for line in output.split("\n") if line.strip()]
    reached = {0}  # how many lines the expectations so far can have taken
    for wanted in expected:
        if wanted == ANYTHING and reached:
            reached = set(range(min(reached), len(lines) + 1))
        else:
            reached = {n + 1 for n in reached if n < len(lines) and matches_line(wanted, lines[n])}
    return len(lines) in reached


def has_steps(page):
    return re.search(r"(?m)^ *(```console|<!-- test)$", page.read_text(encoding="utf-8"))


def console_lines(numbered):
    """The transcript in a page: its console blocks, its hidden steps, and a command that writes each block that is marked as a file."""
    for number, line in numbered:
        text = line.lstrip()
        indent = len(line) - len(text)
        file = re.fullmatch(r"<!-- file: (\S+) -->", text)
        if file:
            next(numbered)
            yield number, f"$ cat >{file[1]} <<'END_OF_FILE'"
        elif text not in ("```console", "<!-- test"):
            continue
        for number, line in numbered:
            if line.strip() in ("```", "-->"):
                break
            yield number, ("> " if file else "") + line[indent:]
        if file:
            yield number, "> END_OF_FILE"


def add_to_step(step, line):
    status = re.fullmatch(r"\[exit (\d+)]", line)
    if (line == ">" or line.startswith("> ")) and not step.stdout:
        step.command += "\n" + line[2:]
    elif step.command.endswith("\\"):
        step.command += "\n" + line
    elif status:
        step.status = int(status[1])
    elif line.startswith("! "):
        step.stderr.append(line[2:])
    else:
        step.stdout.append(line)


def read(path):
    is_page = path.suffix == ".md"
    transcript = Transcript(path.name if is_page else path.stem, is_page, "its commands run" if is_page else "")
    numbered = enumerate((line.rstrip() for line in path.read_text(encoding="utf-8").split("\n")), 1)
    for number, line in console_lines(numbered) if is_page else numbered:
        if line.startswith("# "):
            transcript.title = transcript.title or line[2:]
        elif line.startswith(("$ ", "? ")):
            is_repeated = line[0] == "?" or (is_page and "describe" in line)
            transcript.steps.append(Step(number, line[2:], is_repeated))
        elif line and transcript.steps:
            add_to_step(transcript.steps[-1], line)
        elif line.startswith("needs "):
            transcript.needs += line.split()[1:]
        elif line:
            raise ValueError(f"{path}:{number}: output before the first command")
    for word, need in ("curl", "curl"), ("kcat ", "kcat"), ("$KAFKA/", "java"):
        if is_page and any(word in step.command for step in transcript.steps):
            transcript.needs.append(need)
    if not transcript.steps:
        raise ValueError(f"{path} has no command")
    return transcript
