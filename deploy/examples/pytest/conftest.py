import subprocess

import pytest


@pytest.fixture(scope="session")
def bootstrap():
    """The address of a broker that lives as long as the test session."""
    command = ["skiff", "server", "--port", "0", "--print-bootstrap", "--exit-with-parent"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as broker:
        try:
            address = broker.stdout.readline().strip()
            assert address, "skiff has not started: see its log on stderr"
            yield address
        finally:
            broker.terminate()
