"""Spark, and so Parquet's own Java library, reads inventories."""
import os

from tests.harness.conda import programs
from tests.harness.inventory_readers import read_back
from tests.harness.process import need

TYPES = {"text": "string", "truth": "boolean", "count": "bigint", "time": "timestamp"}


def fetch():
    need("java")
    return programs("pyspark")


def run(server, counter):
    if counter.case("pyspark: fetched", fetch):
        python = os.path.join(fetch(), "python3")
        read_back(server, counter, "pyspark", python, TYPES, {"PYSPARK_PYTHON": python, "SPARK_LOCAL_IP": "127.0.0.1"})
