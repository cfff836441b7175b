"""A plugin for pytest that gives aiokafka's fixtures the running node in place of a container."""

import subprocess
import sys
from unittest import mock


def run_in_container(line):
    done = subprocess.run(["docker", "exec", line], capture_output=True, check=False)
    return done.returncode, done.stdout + done.stderr


docker = sys.modules["docker"] = mock.Mock()
docker.from_env().containers.run().exec_run = run_in_container


def pytest_collection_finish():
    fixtures = sys.modules["tests.conftest"]
    fixtures.KerberosUtils = mock.Mock()
    # They ask the system for a free port for each of the four listeners.
    fixtures.socket = mock.MagicMock()
    fixtures.socket.socket().__enter__().getsockname.side_effect = [("127.0.0.1", port) for port in range(9092, 9096)]
