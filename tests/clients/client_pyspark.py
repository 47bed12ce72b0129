"""Spark, and so Parquet's own Java library, reads inventories."""
from tests.harness import spark
from tests.harness.inventory_readers import read_back

TYPES = {"text": "string", "truth": "boolean", "count": "bigint", "time": "timestamp"}


def run(server, counter):
    if counter.case("pyspark: fetched", spark.variables):
        variables = spark.variables()
        read_back(server, counter, "pyspark", variables["PYSPARK_PYTHON"], TYPES, variables)
