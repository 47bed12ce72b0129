"""Run by lake.py in a client's own Python: lake_writer.py CLIENT ENDPOINT JARS. Keys are in the environment, the catalog is a file here.

Prints the rows of a table that it has written under mine/, and why it could not write one under beside/.
"""
import json
import os
import sys

CLIENT, ENDPOINT, JARS = sys.argv[1:]


def pyiceberg():
    import pyarrow
    from pyiceberg.catalog.sql import SqlCatalog
    keys = {"s3." + name.lower().replace("_", "-"): os.environ["AWS_" + name]
            for name in ("ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "SESSION_TOKEN")}
    catalog = SqlCatalog("lake", uri="sqlite:///catalog.db", **{"s3.endpoint": ENDPOINT, "s3.region": "us-east-1", **keys})
    catalog.create_namespace("db")

    def write(name):
        rows = pyarrow.table({"n": [1, 2, 3]})
        table = catalog.create_table(f"db.{name}", rows.schema, location=f"s3://lake/{name}/table")
        table.append(rows)
        return table.scan().to_arrow()["n"].to_pylist()
    return write


def pyspark():
    from pyspark.sql import SparkSession
    builder = SparkSession.builder.master("local[1]").config("spark.driver.extraClassPath", JARS).config("spark.ui.enabled", "false")
    catalog = {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "jdbc", ".uri": "jdbc:sqlite:catalog.db",
               ".warehouse": "s3://lake/mine",
               ".io-impl": "org.apache.iceberg.aws.s3.S3FileIO", ".s3.endpoint": ENDPOINT, ".s3.path-style-access": "true"}
    for name, value in catalog.items():
        builder = builder.config("spark.sql.catalog.lake" + name, value)
    spark = builder.getOrCreate()

    def write(name):
        spark.sql(f"CREATE TABLE lake.db.{name} (n bigint) USING iceberg LOCATION 's3://lake/{name}/table'")
        spark.sql(f"INSERT INTO lake.db.{name} VALUES (1), (2), (3)")
        return sorted(row.n for row in spark.table(f"lake.db.{name}").collect())
    return write


write = {"pyiceberg": pyiceberg, "pyspark": pyspark}[CLIENT]()
said = {"mine": write("mine"), "beside": "it was written"}
try:
    write("beside")
except Exception as error:  # noqa: BLE001 (each client has its own)
    said["beside"] = str(error)
print(json.dumps(said))
