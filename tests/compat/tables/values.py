#!/usr/bin/env -S tests/compat/tables/support/python.sh schemas optional-spark
"""Records go through a node into tables, and pyiceberg, DuckDB, ClickHouse and Spark return what the formats' own libraries decode, with
and without filters. VALUE_SCHEMAS=N sets the number of generated schemas of each format, and GENERATED_SEED=N chooses others.

  [TABLE_READERS='duckdb spark'] tests/compat/tables/values.py [PART]...      PARTS lists them

Each part fills its topics and returns the checks, which run when the node has written the tables.
"""

import os
import pathlib
import sys

# The generators of tests/compat/schemas import their own values.py, which must be found before this file.
sys.path.insert(0, str(pathlib.Path(__file__).parent.parent / "schemas"))
os.environ.setdefault("AVRO_CLASS_PATH", "")

import rig
import values_avro
import values_evolution
import values_filters
import values_json
import values_protobuf
import values_records
from values_lake import Lake

PARTS = {
    "avro": values_avro.prepare,
    "protobuf": values_protobuf.prepare,
    "json": values_json.prepare,
    "records": values_records.prepare,
    "evolution": values_evolution.prepare,
    "pages": values_filters.prepare_pages,
    "filters": values_filters.prepare,
}

lake = Lake()
checks = [check for name in sys.argv[1:] or PARTS for check in PARTS[name](lake)]
lake.await_tables()
for check in checks:
    check()
lake.node.stop()
rig.finish()
