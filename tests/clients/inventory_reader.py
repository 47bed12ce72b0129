"""inventory_reader.py duckdb|pyspark CSV|Parquet FILE...: prints {"types": {column: type}, "rows": [[value, ...], ...]}; times in ms."""
import json
import sys


def by_duckdb(form, paths):
    import duckdb
    table = duckdb.read_parquet(paths) if form == "Parquet" else duckdb.read_csv(paths, header=False, all_varchar=True)
    types = {name: str(kind) for name, kind in zip(table.columns, table.types)}
    columns = (f'epoch_ms("{name}")' if "TIME" in kind else f'"{name}"' for name, kind in types.items())
    return types, table.select(", ".join(columns)).fetchall()


def by_pyspark(form, paths):
    from pyspark.sql import SparkSession
    options = {"spark.ui.enabled": "false", "spark.driver.host": "127.0.0.1"}
    spark = SparkSession.builder.master("local[1]").config(map=options).getOrCreate()
    table = spark.read.parquet(*paths) if form == "Parquet" else spark.read.csv(paths)
    types = dict(table.dtypes)
    return types, table.selectExpr(*(f"unix_millis({name})" if kind == "timestamp" else name for name, kind in types.items())).collect()


types, rows = {"duckdb": by_duckdb, "pyspark": by_pyspark}[sys.argv[1]](sys.argv[2], sys.argv[3:])
print("\n" + json.dumps({"types": types, "rows": [list(row) for row in rows]}))
