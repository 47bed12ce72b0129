# Lets `docker compose up` work in this folder. See docs/guides/install.md.
include:
  - deploy/compose.yaml
