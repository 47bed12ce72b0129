#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The reference pages list exactly the log events and metrics that the code has, and explain each of them."""
import os
import subprocess
import sys

from tools.dev.check import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "dev", "telemetry_pages.py"), "--check"], check=False).returncode)
