"""Runs the suites of tests/suites.toml for pytest; tests/conftest.py is the plugin that uses it."""
