"""minio-js: minio_js/minio.mjs."""
from tests.harness.npm import cases


def run(server, counter):
    cases(server, counter, "minio_js", "minio.mjs")
