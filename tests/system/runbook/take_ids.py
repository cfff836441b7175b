"""take_ids.py PORT: takes long transactional ids at this broker, until it refuses one for lack of memory."""

import sys
import time

from caller import Caller

COORDINATOR_NOT_AVAILABLE = 15
caller, taken, deadline = Caller(int(sys.argv[1])), 0, time.monotonic() + 60
caller.ask("FindCoordinator", 2, {"Key": "x", "KeyType": 1})
while time.monotonic() < deadline:
    request = {"TransactionalId": str(time.monotonic_ns()).ljust(30_000, "x"), "TransactionTimeoutMs": 1000}
    error = caller.ask("InitProducerId", 2, request)["ErrorCode"]
    taken += error == 0
    if error == COORDINATOR_NOT_AVAILABLE and taken > 100:
        sys.exit(0)
sys.exit(f"the broker has taken {taken} ids, and refused none")
