"""pytest's fixture `kafka`, and the marker of that name."""

from collections.abc import Generator, Iterator
from typing import Any

import pytest

from .cluster import Kafka


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "kafka(nodes=1, config={}, port=0, registry_port=0, host=...): the options of the fixture `kafka`")


@pytest.fixture
def kafka(request: pytest.FixtureRequest) -> Iterator[Kafka]:
    """A new cluster for this test. The markers of its module, class and function add up; the closest one wins."""
    options: dict[str, Any] = {}
    for marker in reversed(list(request.node.iter_markers("kafka"))):
        if marker.args:
            raise TypeError("the marker takes keywords, as in @pytest.mark.kafka(nodes=3)")
        options = {**options, **marker.kwargs, "config": {**options.get("config", {}), **marker.kwargs.get("config", {})}}
    with Kafka(**options) as cluster:
        yield cluster


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        for fixture in (getattr(item, "funcargs", None) or {}).values():
            if isinstance(fixture, Kafka) and (warnings := fixture.warnings()):
                report.sections.append(("Kafka broker warnings", warnings))
    return report
