"""OpenTofu's state in each encryption of its s3 backend, and a bucket's default through the AWS provider; over TLS. The programs are those
of client_tofu_aws.py."""
import json
import os

from tests.clients.client_tofu_aws import CONFIGURATION, fetch
from tests.harness.counter import equal
from tests.harness.process import run as execute
from tests.harness.sealed import KEY_BASE64, kms_key, stored_as

TLS = True
BACKEND = """
terraform {
  backend "s3" {
    bucket                      = "states"
    key                         = "%s"
    endpoints                   = { s3 = "%s" }
    use_path_style              = true
    use_lockfile                = true
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    encrypt                     = true
    %s
  }
}
output "word" { value = "secret" }
"""
BUCKET = """
resource "aws_s3_bucket" "b" { bucket = "sealed" }
resource "aws_s3_bucket_server_side_encryption_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  rule {
    bucket_key_enabled = true
    apply_server_side_encryption_by_default {
      sse_algorithm     = "aws:kms"
      kms_master_key_id = "%s"
    }
  }
}
resource "aws_s3_object" "o" {
  depends_on = [aws_s3_bucket_server_side_encryption_configuration.b]
  bucket     = aws_s3_bucket.b.id
  key        = "o"
  content    = "secret"
}
"""


def run(server, counter):
    found = []
    if not counter.case("tofu_encryption: fetched", lambda: found.extend(fetch())):
        return
    (program, provider), arn, rc = found, kms_key(server), os.path.join(server.base, "rc")
    env = dict(server.client_environment(), CHECKPOINT_DISABLE="1", TF_CLI_CONFIG_FILE=rc)
    with open(rc, "w", encoding="utf-8") as file:
        file.write(f'provider_installation {{\n  dev_overrides {{ "hashicorp/aws" = "{provider}" }}\n}}\n')  # asks no registry
    server.s3().make_bucket("states")

    def applied(name, text, *first):
        """A second plan finds no difference."""
        folder = os.path.join(server.base, name)
        os.makedirs(folder)
        with open(os.path.join(folder, "main.tf"), "w", encoding="utf-8") as file:
            file.write(text)
        for words in (*first, ["apply", "-auto-approve"], ["plan", "-detailed-exitcode"]):
            execute([program, *words, "-no-color"], env, cwd=folder, timeout=600)

    def state(name, line, *mode):
        applied(name, BACKEND % (name, server.url, line), ["init"])
        equal(json.loads(stored_as(server, "states", name, *mode))["outputs"]["word"]["value"], "secret", "state")

    def default():
        applied("default", CONFIGURATION.partition("\nresource")[0] % {"url": server.url} + BUCKET % arn)
        equal(stored_as(server, "sealed", "o", "aws:kms", arn), b"secret", "object")

    for row in (("encrypt", "", "AES256"), ("kms_key_id", f'kms_key_id = "{arn}"', "aws:kms", arn),
                ("sse_customer_key", f'sse_customer_key = "{KEY_BASE64}"', "SSE-C")):
        counter.case(f"tofu_encryption: the backend with {row[0]}", state, *row)
    counter.case("tofu_encryption: a bucket's default", default)
