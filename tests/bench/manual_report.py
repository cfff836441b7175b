"""The tables and the chart of the manual, for report.py."""

from collections.abc import Iterator
from statistics import median

from disk_report import Measured
from disk_rows import RECORD_BYTES
from figures import Results, format_cell, format_number
from manual_rows import CHART, CONSUME_CPU, KAFKA, PRODUCE_CPU, REPLICATE_CPU, REQUEST_CPU, SKIFF, SKIFF_OS, TABLES, TLS_CPU, Row

COLUMNS = {SKIFF: "Skiff", SKIFF_OS: "Skiff without flushes", KAFKA: "Kafka"}
BARS = {SKIFF: ("Skiff", "#1769aa"), SKIFF_OS: ("no flush", "#8ec1e8"), KAFKA: ("Kafka", "#8c959f")}
MARGIN, PANEL_WIDTH, PANEL_HEIGHT, HEADING_HEIGHT, LABEL_WIDTH, BAR_WIDTH, BAR_STEP = 16, 290, 96, 24, 60, 120, 21
CHART_NOTES = [
    'Skiff flushes before each acknowledgement. Kafka does not, and neither does Skiff in the bars "no flush".',
    "Kafka's JVM has run for minutes at most, which costs it CPU time and throughput.",
    "Longer is better for throughput, and shorter for everything else.",
]


def round_to_two_digits(value: float) -> str:
    return f"{float(f'{value:.2g}'):,.{1 if value < 10 else 0}f}"


def name_leader(row: Row, results: Results) -> str:
    """Compares both systems with their defaults. One is ahead only if each of its rounds beats each round of the other."""
    skiff, kafka = row.values(results, SKIFF), row.values(results, KAFKA)
    if not skiff or not kafka:
        return ""
    if min(skiff) <= max(kafka) and min(kafka) <= max(skiff):
        return "neither"
    low, high = sorted([median(skiff), median(kafka)])
    is_skiff_ahead = (median(skiff) == high) == row.is_higher_better
    return ("Skiff" if is_skiff_ahead else "**Kafka**") + (f", by a factor of {round_to_two_digits(high / low)}" if low else "")


def comparison_lines(name: str, results: Results) -> Iterator[str]:
    yield f"| | {' | '.join(COLUMNS.values())} | Ahead | Method |\n|---|{'--:|' * len(COLUMNS)}---|---|"
    for row in TABLES[name]:
        cells = " | ".join(format_cell(row.values(results, system)) for system in COLUMNS)
        yield f"| {row.title}, {row.unit} | {cells} | {name_leader(row, results)} | {row.method} |"


def subtract(these: list[float], those: list[float]) -> list[float]:
    return [this - that for this, that in zip(these, those, strict=True)]


def sizing_lines(results: Results) -> Iterator[str]:
    """Each rule follows from Skiff's most expensive round. Real clients cost a leader more than the load generator, so they count."""
    java = Measured(results, "cloud", 1, "java").for_each(SKIFF, "cpu-s", 1e9 / RECORD_BYTES)
    two_followers = subtract(REPLICATE_CPU.values(results, SKIFF), results[SKIFF, "produce-rf1-cpu-s-per-gb"])
    tls = subtract(TLS_CPU.values(results, SKIFF), PRODUCE_CPU.values(results, SKIFF))
    rules = [
        ("Producers write batches to a leader", 1e3, PRODUCE_CPU.values(results, SKIFF) + java, "MB/s"),
        ("One follower copies them", 2e3, two_followers, "MB/s"),
        ("A consumer group reads them in large fetches", 1e3, CONSUME_CPU.values(results, SKIFF), "MB/s"),
        ("A node encrypts or decrypts them for TLS", 1e3, tls, "MB/s"),
        ("Many producers send single records to one replica", 1e6, REQUEST_CPU.values(results, SKIFF), "requests/s"),
    ]
    yield "| Work | Rate that takes about one core |\n|---|--:|"
    for work, units_in_second, costs, unit in rules:
        yield f"| {work} | {round_to_two_digits(units_in_second / max(costs))} {unit} |"


def panel_lines(row: Row, results: Results) -> Iterator[str]:
    medians = {system: median(values) for system in BARS if (values := row.values(results, system))}
    yield f'<text font-weight="bold">{row.title}</text>'
    for index, (system, value) in enumerate(medians.items()):
        label, colour = BARS[system]
        top, width = 9 + BAR_STEP * index, max(1, round(BAR_WIDTH * value / (max(medians.values()) or 1)))
        yield f'<text y="{top + 13}">{label}</text><rect x="{LABEL_WIDTH}" y="{top}" width="{width}" height="16" fill="{colour}"/>'
        yield f'<text x="{LABEL_WIDTH + 6 + width}" y="{top + 13}">{format_number(value)} {row.unit}</text>'


def chart_lines(results: Results) -> Iterator[str]:
    """One column of panels for each heading."""
    notes_top = 2 * MARGIN + HEADING_HEIGHT + PANEL_HEIGHT * max(map(len, CHART.values())) + 4
    width, height = len(CHART) * PANEL_WIDTH + MARGIN, notes_top + 18 * len(CHART_NOTES)
    yield f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" font-family="sans-serif" font-size="13">'
    yield '<rect width="100%" height="100%" rx="6" fill="white"/>'
    for column, (heading, rows) in enumerate(CHART.items()):
        left = MARGIN + column * PANEL_WIDTH
        yield f'<text x="{left}" y="{2 * MARGIN - 4}" font-size="16" fill="#57606a">{heading}</text>'
        for index, row in enumerate(rows):
            yield f'<g transform="translate({left} {2 * MARGIN + HEADING_HEIGHT + index * PANEL_HEIGHT})">'
            yield from panel_lines(row, results)
            yield "</g>"
    for index, note in enumerate(CHART_NOTES):
        yield f'<text x="{MARGIN}" y="{notes_top + 18 * index}" fill="#57606a">{note}</text>'
    yield "</svg>"
