#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Types each recipe of docs/reference/recipes.md with the real program, and reads back what it stored.

    tests/clients/recipes.py [--list | NAME...]
"""
import sys

from tests.clients import recipes_files as files, recipes_postgresql as postgresql, recipes_tables as tables
from tests.harness.counter import Counter, choose, equal
from tests.harness.recipe import Recipe, sections
from tests.harness.server import Server
from tests.harness.tls_server import TlsServer

CASES = {"pgBackRest": postgresql.pgbackrest, "barman-cloud": postgresql.barman_cloud, "duplicity": files.duplicity,
         "Litestream": files.litestream, "Docker registry": files.docker_registry, "s3fs": files.s3fs, "SFTP": files.sftp,
         "ClickHouse": tables.clickhouse, "DuckDB": tables.duckdb, "PyIceberg": tables.pyiceberg, "Spark": tables.spark}


def follow(title):
    equal(list(sections()), list(CASES), "the recipes on the page")
    with TlsServer(names="DNS:localhost,IP:127.0.0.1") if title == "pgBackRest" else Server() as server, Recipe(title, server) as recipe:
        CASES[title](recipe)


def main():
    titles = {case.__name__: title for title, case in CASES.items()}
    counter = Counter("recipes")
    for name in choose(list(titles), sys.argv[1:]):
        counter.case(name, follow, titles[name])
    counter.finish()


main()
