#!/usr/bin/python3
"""Types each recipe of docs/start/recipes.md with the real program, and reads back what it stored.

    tests/clients/recipes.py [--list | NAME...]
"""
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
sys.path[:0] = [HERE, os.path.join(HERE, "lib")]

import recipes_files as files  # noqa: E402
import recipes_postgresql as postgresql  # noqa: E402
import recipes_tables as tables  # noqa: E402
from counter import Counter, choose, equal  # noqa: E402
from recipe import Recipe, sections  # noqa: E402
from server import Server  # noqa: E402
from tls_server import TlsServer  # noqa: E402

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
