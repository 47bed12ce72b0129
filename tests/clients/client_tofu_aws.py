"""OpenTofu with the AWS provider: a bucket with each companion that has a resource. A second plan finds no difference, and all is taken
away again. Both programs come from conda-forge (350 MB)."""
import glob
import os

from tests.harness.conda import programs
from tests.harness.counter import equal, true
from tests.harness.process import run as execute

B = "tofu-aws"
PROVIDER = "terraform-provider-aws"
CONFIGURATION = """
terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}
provider "aws" {
  region                      = "us-east-1"
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
  endpoints {
    s3        = "%(url)s"
    s3control = "%(url)s"
    sts       = "%(url)s"
    iam       = "%(url)s"
    kms       = "%(url)s"
  }
}
resource "aws_s3_bucket" "b" {
  bucket              = "%(bucket)s"
  object_lock_enabled = true
  force_destroy       = true
  tags                = { team = "storage", "cost centre" = "4711 / ü" }
}
resource "aws_s3_bucket_versioning" "b" {
  bucket = aws_s3_bucket.b.id
  versioning_configuration { status = "Enabled" }
}
resource "aws_s3_bucket_object_lock_configuration" "b" {
  depends_on = [aws_s3_object.page] # which would get a retention that nobody wrote down
  bucket     = aws_s3_bucket.b.id
  rule {
    default_retention {
      mode = "GOVERNANCE"
      days = 1
    }
  }
}
resource "aws_s3_bucket_ownership_controls" "b" {
  bucket = aws_s3_bucket.b.id
  rule { object_ownership = "BucketOwnerPreferred" }
}
resource "aws_s3_bucket_acl" "b" {
  depends_on = [aws_s3_bucket_ownership_controls.b]
  bucket     = aws_s3_bucket.b.id
  acl        = "private"
}
resource "aws_s3_bucket_public_access_block" "b" {
  bucket             = aws_s3_bucket.b.id
  block_public_acls  = true
  ignore_public_acls = true
}
resource "aws_s3_bucket_policy" "b" {
  depends_on = [aws_s3_bucket_public_access_block.b]
  bucket     = aws_s3_bucket.b.id
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Principal = "*", Action = "s3:GetObject", Resource = "${aws_s3_bucket.b.arn}/public/*" }]
  })
}
resource "aws_s3_bucket_cors_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  cors_rule {
    allowed_methods = ["GET", "PUT"]
    allowed_origins = ["https://www.example.com"]
    allowed_headers = ["*"]
    max_age_seconds = 300
  }
}
resource "aws_s3_bucket_lifecycle_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  rule {
    id     = "old logs"
    status = "Enabled"
    filter { prefix = "logs/" }
    expiration { days = 30 }
    noncurrent_version_expiration { noncurrent_days = 7 }
    abort_incomplete_multipart_upload { days_after_initiation = 2 }
  }
}
resource "aws_s3_bucket_website_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  index_document { suffix = "home.html" }
  error_document { key = "errors/404.html" }
}
resource "aws_s3_bucket_server_side_encryption_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  rule {
    apply_server_side_encryption_by_default { sse_algorithm = "AES256" }
  }
}
resource "aws_s3_bucket_request_payment_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  payer  = "BucketOwner"
}
resource "aws_s3_bucket_metric" "b" {
  bucket = aws_s3_bucket.b.id
  name   = "Images"
  filter { prefix = "images/" }
}
resource "aws_s3_bucket_inventory" "b" {
  bucket                   = aws_s3_bucket.b.id
  name                     = "Images"
  enabled                  = false
  included_object_versions = "All"
  optional_fields          = ["Size", "ETag"]
  filter { prefix = "images/" }
  schedule { frequency = "Daily" }
  destination {
    bucket {
      bucket_arn = aws_s3_bucket.b.arn
      format     = "Parquet"
    }
  }
}
resource "aws_s3_bucket_intelligent_tiering_configuration" "b" {
  bucket = aws_s3_bucket.b.id
  name   = "Old"
  tiering {
    access_tier = "ARCHIVE_ACCESS"
    days        = 125
  }
}
resource "aws_s3_object" "page" {
  depends_on    = [aws_s3_bucket_versioning.b]
  bucket        = aws_s3_bucket.b.id
  key           = "public/home.html"
  content       = "<h1>Grüße</h1>"
  content_type  = "text/html"
  force_destroy = true
  tags          = { kind = "page" }
}
"""


def fetch():
    plugins = os.path.join(os.path.dirname(programs(PROVIDER)), "plugins", "**", PROVIDER + "*")
    return os.path.join(programs("opentofu"), "tofu"), os.path.dirname(glob.glob(plugins, recursive=True)[0])


def run(server, counter):
    found = []
    if not counter.case("tofu_aws: fetched", lambda: found.extend(fetch())):
        return
    program, provider = found
    folder, s3 = os.path.join(server.base, "tofu"), server.s3()
    env = dict(server.client_environment(), CHECKPOINT_DISABLE="1", TF_CLI_CONFIG_FILE=os.path.join(folder, "rc"))
    os.makedirs(folder)
    for name, text in (("main.tf", CONFIGURATION % {"url": server.url, "bucket": B}),
                       ("rc", f'provider_installation {{\n  dev_overrides {{ "hashicorp/aws" = "{provider}" }}\n}}\n')):  # asks no registry
        with open(os.path.join(folder, name), "w", encoding="utf-8") as f:
            f.write(text)

    def tofu(*arguments):
        return execute([program, *arguments, "-no-color"], env, cwd=folder, timeout=600)

    def apply():
        story = tofu("apply", "-auto-approve")
        true(f"Resources: {CONFIGURATION.count(chr(10) + 'resource')} added, 0 changed" in story, story[-1500:])
        page = s3.request("GET", f"/{B}/public/home.html")
        equal((page.body.decode(), page.headers["content-type"]), ("<h1>Grüße</h1>", "text/html"), "object")
        equal(s3.request("GET", f"/{B}", "object-lock=").values("Mode"), ["GOVERNANCE"], "object lock")

    def plan():
        tofu("plan", "-detailed-exitcode")  # 2: there are differences

    def destroy():
        tofu("destroy", "-auto-approve")
        equal(s3.request("GET", "/").values("Name"), [], "buckets left")

    for name, function in (("makes all", apply), ("finds no difference", plan), ("takes all away", destroy)):
        counter.case(f"tofu_aws: {name}", function)
