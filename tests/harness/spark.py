"""Spark from conda-forge, with a Java of its own."""
import os

from tests.harness import conda

JAVA = "openjdk==21.0.10"  # Iceberg supports Spark only up to 4.1, which does not run on Java 25.


def programs():
    """The folder with its commands and its Python."""
    return conda.programs("pyspark")


def variables():
    java_home = os.path.join(os.path.dirname(conda.programs(JAVA)), "lib", "jvm")
    return {"JAVA_HOME": java_home, "PYSPARK_PYTHON": os.path.join(programs(), "python3"), "SPARK_LOCAL_IP": "127.0.0.1"}
