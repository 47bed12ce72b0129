# OpenTofu with the unmodified AWS provider, its state in Cairn too. What to do first: docs/reference/as-code.md.
#
#   export AWS_ACCESS_KEY_ID=... AWS_SECRET_ACCESS_KEY=... TF_VAR_endpoint=http://10.0.0.1:9000
#   tofu init && tofu apply

variable "endpoint" {
  description = "Cairn's S3 port"
  type        = string
}

terraform {
  required_version = ">= 1.10"
  required_providers {
    aws = { source = "hashicorp/aws", version = "~> 6.0" }
  }
  backend "s3" {
    bucket                      = "tofu-state"
    key                         = "site.tfstate"
    region                      = "us-east-1"
    endpoints                   = { s3 = var.endpoint }
    use_path_style              = true
    use_lockfile                = true # a conditional write beside the state: no lock table
    skip_credentials_validation = true
    skip_requesting_account_id  = true
    skip_metadata_api_check     = true
  }
}

provider "aws" {
  region                      = "us-east-1"
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_requesting_account_id  = true
  skip_metadata_api_check     = true
  endpoints {
    s3        = var.endpoint
    s3control = var.endpoint # tags of buckets
  }
}
