"""Other people's programs that read Iceberg tables. support/python.sh installs them.

Each `read_*` function returns the rows as dictionaries, in no particular order. A map is a list of pairs of key and value. `where` is a
condition in the reader's own language. Nothing here downloads anything, or listens on an address other than loopback.
"""

import functools
import glob
import os
import site
from dataclasses import dataclass, field
from typing import Any

os.environ["AWS_EC2_METADATA_DISABLED"] = "true"

Rows = list[dict[str, Any]]


@dataclass(frozen=True)
class S3:
    """A server on loopback that speaks S3 without TLS."""

    address: str  # HOST:PORT
    key: str
    secret: str

    def properties(self) -> dict[str, str]:
        return {
            "s3.endpoint": f"http://{self.address}",
            "s3.access-key-id": self.key,
            "s3.secret-access-key": self.secret,
            "s3.region": "us-east-1",
        }


@dataclass(frozen=True)
class Table:
    """A reader uses `catalog` if there is one, and `location` otherwise. ClickHouse always uses `location`."""

    name: str  # NAMESPACE.TABLE
    location: str = ""  # file:///... or s3://...
    catalog: str = ""  # the address of a REST catalog, without /v1
    s3: S3 | None = field(default=None)


def open_with_pyiceberg(table: Table) -> Any:
    from pyiceberg.catalog.rest import RestCatalog
    from pyiceberg.table import StaticTable

    store = table.s3.properties() if table.s3 else {}
    if table.catalog:
        return RestCatalog("skiff", uri=table.catalog, **store).load_table(tuple(table.name.split(".", 1)))
    return StaticTable.from_metadata(table.location, store)


def read_pyiceberg(table: Table, where: Any = "true") -> Rows:
    """`where` may also be an expression of pyiceberg's."""
    return open_with_pyiceberg(table).scan(row_filter=where).to_arrow().to_pylist()


@functools.cache
def duckdb_connection(catalog: str = "", s3: S3 | None = None) -> Any:
    """The catalog is attached as `skiff`."""
    import duckdb

    connection = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False, "threads": 1})
    for name in "avro", "httpfs", "iceberg":
        (path,) = glob.glob(f"{site.getsitepackages()[0]}/duckdb_extension_{name}/extensions/*/*.duckdb_extension")
        connection.sql(f"LOAD '{path}'")
    connection.sql("SET TimeZone = 'UTC'")
    if s3:
        connection.sql(
            f"CREATE SECRET (TYPE s3, KEY_ID '{s3.key}', SECRET '{s3.secret}', ENDPOINT '{s3.address}', URL_STYLE path, USE_SSL false)"
        )
    if catalog:
        connection.sql(f"ATTACH '' AS skiff (TYPE iceberg, ENDPOINT '{catalog}', AUTHORIZATION_TYPE 'none')")
    return connection


def query_duckdb(table: Table, where: str = "true", columns: str = "*") -> Any:
    """Returns a table of pyarrow's."""
    namespace, name = table.name.split(".", 1)
    source = f'skiff."{namespace}"."{name}"' if table.catalog else f"iceberg_scan('{table.location}')"
    return duckdb_connection(table.catalog, table.s3).sql(f"SELECT {columns} FROM {source} WHERE {where}").to_arrow_table()


def read_duckdb(table: Table, where: str = "true") -> Rows:
    return query_duckdb(table, where).to_pylist()


@functools.cache
def clickhouse_session() -> Any:
    from chdb import session

    made = session.Session()
    made.query("SET max_threads = 1, session_timezone = 'UTC', output_format_arrow_string_as_string = 0")
    made.query("SET date_time_overflow_behavior = 'saturate'")  # otherwise one date beyond the year 9999 fails a query
    return made


def query_clickhouse(table: Table, where: str = "true", columns: str = "*") -> Any:
    """Returns a table of pyarrow's."""
    import pyarrow

    if table.s3:
        source = f"icebergS3('http://{table.s3.address}/{table.location.removeprefix('s3://')}', '{table.s3.key}', '{table.s3.secret}')"
    else:
        source = f"icebergLocal('{table.location.removeprefix('file://')}')"
    answer = clickhouse_session().query(f"SELECT {columns} FROM {source} WHERE {where}", "ArrowStream").bytes()
    return pyarrow.ipc.open_stream(answer).read_all() if answer else pyarrow.table({})


def read_clickhouse(table: Table, where: str = "true") -> Rows:
    """ClickHouse has one type for text and bytes, so both come as bytes. It reads a null list, map or struct as an empty one."""
    return query_clickhouse(table, where).to_pylist()


def has_spark() -> bool:
    return "SPARK_JARS" in os.environ


@functools.cache
def spark_session() -> Any:
    """A process has only one session. It keeps its own files in the current folder."""
    from pyspark.sql import SparkSession

    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    settings = {
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
        "spark.log.level": "ERROR",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.host": "127.0.0.1",
        "spark.driver.extraClassPath": os.environ["SPARK_JARS"] + "/*",
        # Arrow needs Netty's unsafe buffers, which Netty turns off on Java 25 unless they are allowed.
        "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC --sun-misc-unsafe-memory-access=allow",
        "spark.local.dir": os.path.abspath("spark"),
        "spark.sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
        "spark.sql.session.timeZone": "UTC",
        "spark.sql.shuffle.partitions": "1",
    }
    return SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()


@functools.cache
def spark_catalog(catalog: str, warehouse: str = "", s3: S3 | None = None) -> str:
    """Adds a REST catalog to the session, or without one a warehouse that Spark may write to directly. Returns its name in SQL."""
    name = f"catalog{spark_catalog.cache_info().currsize}"
    settings = {"type": "rest", "uri": catalog} if catalog else {"type": "hadoop", "warehouse": warehouse}
    settings["cache-enabled"] = "false"
    if s3:
        settings |= s3.properties()
        settings |= {"io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "s3.path-style-access": "true", "client.region": "us-east-1"}
    spark_session().conf.set(f"spark.sql.catalog.{name}", "org.apache.iceberg.spark.SparkCatalog")
    for key, value in settings.items():
        spark_session().conf.set(f"spark.sql.catalog.{name}.{key}", value)
    return name


def spark_name(table: Table) -> str:
    """The table's full name in Spark's SQL."""
    namespace, name = table.name.split(".", 1)
    warehouse = "" if table.catalog else table.location.rsplit("/", 2)[0]
    return f"{spark_catalog(table.catalog, warehouse, table.s3)}.`{namespace}`.`{name}`"


def query_spark(table: Table, where: str = "true", columns: str = "*") -> Any:
    """Returns a table of pyarrow's."""
    return spark_session().sql(f"SELECT {columns} FROM {spark_name(table)} WHERE {where}").toArrow()


def read_spark(table: Table, where: str = "true") -> Rows:
    return query_spark(table, where).to_pylist()
