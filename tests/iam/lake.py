#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Writers of Iceberg tables with the keys of a role's session that is limited to a prefix, as a catalog hands them out.

    tests/iam/lake.py [CASE...]
"""
import json
import os
import subprocess

from tests.harness import iceberg, spark  # isort: skip
from tests.harness.any_store import any_store
from tests.harness.server_world import equal, has, run_cases, true
from tests.iam.iam_world import ROOT_ACCOUNT, allow, policy, root_of

WRITER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "lake_writer.py")
WRITE_S = 900


def writes(world, client, programs, classes="", variables=None):
    up = any_store(world)
    root = root_of(up)
    root.s3.create_bucket(Bucket="lake")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ROOT_ACCOUNT}})
    role = root.iam.create_role(RoleName="catalog", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    root.iam.put_role_policy(RoleName="catalog", PolicyName="lake", PolicyDocument=policy(allow("s3:*", "arn:aws:s3:::lake*")))
    limit = policy(allow(["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"], "arn:aws:s3:::lake/mine/*"),
                   allow("s3:ListBucket", "arn:aws:s3:::lake", Condition={"StringLike": {"s3:prefix": "mine/*"}}))
    keys = root.sts.assume_role(RoleArn=role, RoleSessionName=client, Policy=limit)["Credentials"]
    python, folder = os.path.join(programs, "python3"), world.dir("catalog")
    env = {"PATH": os.environ["PATH"], "HOME": folder, "AWS_ACCESS_KEY_ID": keys["AccessKeyId"],
           "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
           "AWS_SESSION_TOKEN": keys["SessionToken"], "AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
           **(variables or {})}
    done = subprocess.run([python, WRITER, client, f"http://127.0.0.1:{up.port}", classes], env=env, cwd=folder, capture_output=True,
                          text=True, timeout=WRITE_S, check=False)
    equal(done.returncode, 0, done.stderr[-3000:])
    said = json.loads(done.stdout.splitlines()[-1])
    equal(said["mine"], [1, 2, 3], "what it reads back")
    has(said["beside"].upper().replace("_", " "), "ACCESS DENIED", "a table beside the prefix")
    there = [entry["Key"] for entry in root.s3.list_objects_v2(Bucket="lake")["Contents"]]
    true(all(key.startswith("mine/") for key in there) and any(key.endswith(".parquet") for key in there), f"objects: {there}")


def pyiceberg(world):
    writes(world, "pyiceberg", iceberg.pyiceberg())


def pyspark(world):
    writes(world, "pyspark", spark.programs(), ":".join(iceberg.jars()), spark.variables())


if __name__ == "__main__":
    run_cases("lake", {case.__name__: case for case in (pyiceberg, pyspark)})
