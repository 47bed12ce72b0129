#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Checks that every supported operation has a test, and that
docs/internals/s3-surface.md marks the unsupported ones."""
import os
import subprocess
import sys

from tools.dev.check import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "dev", "s3_table.py"), "--check"], check=False).returncode)
