"""The figures of a run, and how all reports print them."""

from statistics import median

Results = dict[tuple[str, str], list[float]]  # for a system and a metric, the value in each round


def format_number(value: float) -> str:
    return f"{value:,.{0 if value >= 100 else 1 if value >= 1 else 2}f}"


def format_cell(values: list[float]) -> str:
    if not values:
        return ""
    spread = f" ({format_number(min(values))}–{format_number(max(values))})" if len(values) > 1 else ""
    return format_number(median(values)) + spread
