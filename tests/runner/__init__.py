"""Chooses, runs and records the suites of tests/suites.toml, for tests/run.sh and tests/conftest.py."""
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "tools" / "lint"))  # content_cache and source_files
