"""DuckDB reads inventories."""
import os

from tests.harness.inventory_readers import read_back
from tests.harness.pypi import environment

PACKAGES = ["duckdb==2.0.1"]
TYPES = {"text": "VARCHAR", "truth": "BOOLEAN", "count": "BIGINT", "time": "TIMESTAMP WITH TIME ZONE"}


def run(server, counter):
    if counter.case("duckdb: fetched", environment, "duckdb", PACKAGES):
        read_back(server, counter, "duckdb", os.path.join(environment("duckdb", PACKAGES), "python3"), TYPES)
