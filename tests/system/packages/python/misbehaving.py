import os
import signal

import pytest


@pytest.mark.kafka(config={"colour": "blue"})
def test_failing(kafka):
    with kafka.fault(api="Produce", close=True):
        pass


@pytest.mark.kafka(nodes=3)
def test_killed(kafka):
    kafka.nodes[1].pause()
    os.kill(os.getpid(), signal.SIGKILL)
