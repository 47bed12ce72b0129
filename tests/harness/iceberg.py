"""The writers of Iceberg tables: PyIceberg, and the libraries that Spark needs."""
import os
import subprocess

from tests.harness import pypi
from tests.harness.counter import Skip
from tests.harness.fetching import CACHE
from tests.harness.process import need

JARS = ("org.apache.iceberg:iceberg-spark-runtime-4.1_2.13:1.12.0", "org.apache.iceberg:iceberg-aws-bundle:1.12.0",
        "org.xerial:sqlite-jdbc:3.54.1.0")
FETCH_SECONDS = 900


def pyiceberg() -> str:
    """The folder with its Python."""
    return pypi.environment("pyiceberg", ["pyiceberg[pyarrow,sql-sqlite]==0.12.0"])


def jars() -> list[str]:
    folder = os.path.join(CACHE, "iceberg-jars")
    paths = [os.path.join(folder, "-".join(jar.split(":")[1:]) + ".jar") for jar in JARS]
    for jar, path in zip(JARS, paths, strict=True):
        command = [need("mvn"), "-q", "-B", "dependency:copy", f"-Dartifact={jar}", f"-DoutputDirectory={folder}"]
        if not os.path.exists(path) and subprocess.run(command, capture_output=True, timeout=FETCH_SECONDS, check=False).returncode != 0:
            raise Skip(f"Maven cannot fetch {jar}")
    return paths
