"""The recipes that store tables."""
# ruff: noqa: S608 (the statements come from this file and from the manual)
import os

from tests.clients import client_duckdb
from tests.harness import iceberg, pypi, spark as spark_client
from tests.harness.counter import equal, true

ROWS = 100_000
CHDB = """
import sys, chdb.session
session = chdb.session.Session(sys.argv[1])
for statement in sys.stdin.read().split(";")[:-1]:
    result = session.query(statement, "CSV")
sys.stdout.buffer.write(result.bytes())
session.close()
"""


def check_rows(csv):
    true(sorted(csv.split()) == sorted(f"{number},{number * 7}" for number in range(ROWS)), f"other rows were read: {csv[:200]}")


def check_parquet_is_stored(recipe, bucket):
    true(b".parquet</Key>" in recipe.server.s3().request("GET", "/" + bucket).body, f"{bucket} has no Parquet file")


def clickhouse(recipe):
    python = os.path.join(pypi.environment("chdb", ["chdb-core==26.12.0"]), "python3")
    recipe.make_bucket("clickhouse")

    def sql(folder, statements):
        return recipe.run(python, "-c", CHDB, folder, stdin=statements)

    sql("first", "CREATE DATABASE shop; CREATE TABLE shop.events ENGINE = MergeTree ORDER BY id AS "
                 f"SELECT number AS id, number * 7 AS price FROM numbers({ROWS});" + recipe.next_block())
    check_rows(sql("second", recipe.next_block()))
    check_rows(sql("second", recipe.next_block() + "SELECT * FROM shop.events;"))


def duckdb(recipe):
    python = os.path.join(pypi.environment("duckdb-s3fs", [*client_duckdb.PACKAGES, "s3fs==2027.1.0"]), "python3")
    recipe.make_bucket("duckdb")
    recipe.export_keys()
    start = recipe.next_block() + 'duckdb.sql("SET autoinstall_known_extensions = false")\n'  # it must download nothing
    create = f'duckdb.sql("CREATE TABLE events AS SELECT range AS id, range * 7 AS price FROM range({ROWS})")\n'
    recipe.run(python, "-c", start + create + recipe.next_block())
    check_rows(recipe.run(python, "-c", start + recipe.next_block() + "for row in rows: print(*row, sep=',')"))
    check_parquet_is_stored(recipe, "duckdb")


def pyiceberg(recipe):
    python = os.path.join(iceberg.pyiceberg(), "python3")
    recipe.make_bucket("lake")
    recipe.save_block(".pyiceberg.yaml")
    recipe.run(python, "-c", recipe.next_block())
    equal(recipe.run(python, "-c", recipe.next_block()).strip(), "{'id': [1, 2, 3]}", "the rows")
    check_parquet_is_stored(recipe, "lake")


def spark(recipe):
    recipe.add_programs(spark_client.programs())
    (recipe.home / "jars").mkdir()
    for jar in iceberg.jars():
        (recipe.home / "jars" / os.path.basename(jar)).symlink_to(jar)
    recipe.make_bucket("lake")
    recipe.export_keys()
    recipe.env.update(spark_client.variables(), AWS_REGION="us-east-1")
    recipe.save_block("spark.conf")
    recipe.save_block("job.py")
    output = recipe.type(recipe.next_block(), timeout=600)
    true("[1, 2, 3]" in output.splitlines(), f"other rows were read: {output[-1000:]}")
    check_parquet_is_stored(recipe, "lake")
