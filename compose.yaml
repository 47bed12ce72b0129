# Lets `docker compose up` work in this folder. See docs/operate/container.md.
include:
  - deploy/compose.yaml
