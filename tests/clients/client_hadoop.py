"""Hadoop's S3A with fs.s3a.encryption.*, over TLS. Its jars are 700 MB, so it runs only where it is named."""
import os
import random
import shutil
import subprocess
import tempfile

from tests.harness.conda import CACHE
from tests.harness.counter import Skip, true
from tests.harness.process import need, run as execute
from tests.harness.sealed import KEY_BASE64, kms_key, stored_as

TLS = True
VERSION = "3.5.0"
JARS = os.path.join(CACHE, f"hadoop-{VERSION}")
BODY = random.Random(1).randbytes(11 << 20)  # three parts


def fetch():
    need("java")
    if os.path.isdir(JARS):
        return
    wanted = "".join(f"<dependency><groupId>org.apache.hadoop</groupId><artifactId>hadoop-{name}</artifactId><version>{VERSION}</version>"
                     "</dependency>" for name in ("aws", "common"))
    os.makedirs(CACHE, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as folder:
        with open(os.path.join(folder, "pom.xml"), "w", encoding="utf-8") as file:
            file.write("<project><modelVersion>4.0.0</modelVersion><groupId>tests</groupId><artifactId>s3a</artifactId><version>1</version>"
                       f"<dependencies>{wanted}</dependencies></project>")
        command = [need("mvn"), "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=jars"]
        if subprocess.run(command, cwd=folder, capture_output=True, timeout=900, check=False).returncode != 0:
            raise Skip("Maven cannot fetch it")
        shutil.move(os.path.join(folder, "jars"), JARS)


def run(server, counter):
    if not counter.case("hadoop: fetched", fetch):
        return
    env, arn = server.client_environment(), kms_key(server)
    server.s3().make_bucket("hadoop")
    with open(os.path.join(server.base, "file"), "wb") as file:
        file.write(BODY)
    with open(os.path.join(server.base, "core-site.xml"), "w", encoding="utf-8") as file:
        file.write("<configuration/>")
    execute([need("keytool"), "-importcert", "-noprompt", "-file", server.cert, "-keystore", "trust", "-storepass", "test-only"], env,
            cwd=server.base)

    def case(algorithm, key, *mode):
        settings = {"endpoint": server.url, "endpoint.region": "us-east-1", "path.style.access": "true", "multipart.size": "5M",
                    "multipart.threshold": "5M", "buffer.dir": server.base, "encryption.algorithm": algorithm, "encryption.key": key,
                    "aws.credentials.provider": "software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider"}
        shell = ["java", "-XX:TieredStopAtLevel=1", "-Djavax.net.ssl.trustStore=trust", "-Djavax.net.ssl.trustStorePassword=test-only",
                 "-cp", f"{JARS}/*:.", "org.apache.hadoop.fs.FsShell", *(f"-Dfs.s3a.{n}={v}" for n, v in settings.items() if v)]
        execute([*shell, "-put", "file", f"s3a://hadoop/{algorithm}"], env, cwd=server.base)  # under another name first, then copied
        execute([*shell, "-get", f"s3a://hadoop/{algorithm}", algorithm], env, cwd=server.base)
        execute(["cmp", "file", algorithm], env, cwd=server.base)
        true(stored_as(server, "hadoop", algorithm, *mode) == BODY, "other bytes")

    for row in (("AES256", "", "AES256"), ("SSE-KMS", arn, "aws:kms", arn), ("DSSE-KMS", arn, "aws:kms:dsse", arn),
                ("SSE-C", KEY_BASE64, "SSE-C")):
        counter.case(f"hadoop: {row[0]}: put, rename, get", case, *row)
