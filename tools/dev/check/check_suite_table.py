#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The tables of suites in docs/internals/testing.md agree with tests/suites.toml."""
import os
import subprocess
import sys

from tools.dev.check import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "dev", "suite_table.py"), "--check"], check=False).returncode)
