# Users, groups, roles and policies with the unmodified AWS provider: docs/guides/tenants.md.
#
#   export AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=... TF_VAR_endpoint=http://10.0.0.1:9000
#   tofu init && tofu apply

variable "endpoint" {
  description = "Cairn's S3 port"
  type        = string
}

variable "team" {
  description = "Whose prefix of the bucket lake it is"
  type        = string
  default     = "web"
}

terraform {
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
}

provider "aws" {
  region                  = "us-east-1"
  skip_metadata_api_check = true
  endpoints {
    iam = var.endpoint
    sts = var.endpoint
  }
  default_tags {
    tags = { team = var.team }
  }
}

locals {
  may = { for action in ["GetObject", "PutObject", "DeleteObject", "*"] : action => jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Effect = "Allow", Action = "s3:${action}", Resource = "arn:aws:s3:::lake/${var.team}/*" }]
  }) }
}

resource "aws_iam_policy" "read" {
  name        = "read"
  description = "Objects of the team"
  policy      = local.may["GetObject"]
}

resource "aws_iam_policy" "limit" {
  name   = "limit"
  policy = local.may["*"]
}

# ---- people ----

resource "aws_iam_user" "bob" {
  name                 = "bob"
  path                 = "/people/"
  permissions_boundary = aws_iam_policy.limit.arn
  force_destroy        = true
}

resource "aws_iam_access_key" "bob" {
  user = aws_iam_user.bob.name
}

resource "aws_iam_user_policy" "write" {
  name   = "write"
  user   = aws_iam_user.bob.name
  policy = local.may["PutObject"]
}

resource "aws_iam_user_policy_attachment" "read" {
  user       = aws_iam_user.bob.name
  policy_arn = "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess"
}

resource "aws_iam_group" "readers" {
  name = "readers"
}

resource "aws_iam_group_policy_attachment" "read" {
  group      = aws_iam_group.readers.name
  policy_arn = aws_iam_policy.read.arn
}

resource "aws_iam_group_membership" "readers" {
  name  = "readers"
  group = aws_iam_group.readers.name
  users = [aws_iam_user.bob.name]
}

resource "aws_iam_group" "writers" {
  name = "writers"
}

resource "aws_iam_group_policy" "write" {
  name   = "write"
  group  = aws_iam_group.writers.name
  policy = local.may["PutObject"]
}

resource "aws_iam_user_group_membership" "bob" {
  user   = aws_iam_user.bob.name
  groups = [aws_iam_group.writers.name]
}

# ---- programs ----

resource "aws_iam_openid_connect_provider" "ci" {
  url            = "https://ci.example.com"
  client_id_list = ["cairn", var.team]
}

resource "aws_iam_role" "cleaner" {
  name                 = "cleaner"
  description          = "Deletes what ${var.team} has left"
  max_session_duration = 7200
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Action = "sts:AssumeRole", Principal = { AWS = aws_iam_user.bob.arn } },
      { Effect = "Allow", Action = "sts:AssumeRoleWithWebIdentity", Principal = { Federated = aws_iam_openid_connect_provider.ci.arn },
      Condition = { StringEquals = { "ci.example.com:sub" = "nightly" } } },
    ]
  })
}

resource "aws_iam_role_policy" "delete" {
  name   = "delete"
  role   = aws_iam_role.cleaner.name
  policy = local.may["DeleteObject"]
}

resource "aws_iam_role_policy_attachment" "read" {
  role       = aws_iam_role.cleaner.name
  policy_arn = aws_iam_policy.read.arn
}

output "bob" {
  value     = { access_key = aws_iam_access_key.bob.id, secret_key = aws_iam_access_key.bob.secret, role = aws_iam_role.cleaner.arn }
  sensitive = true
}
