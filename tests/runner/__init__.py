"""Chooses, runs and records the suites of tests/suites.toml, for tests/run.sh and tests/conftest.py."""
