apiVersion: v2
name: cairn
description: An S3-compatible object store with erasure coding, as one server or as a cluster
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.27.0-0"
