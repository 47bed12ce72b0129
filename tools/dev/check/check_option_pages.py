#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""The references for commands and configuration, and the example cairn.ini agree with the program's tables."""
import os
import subprocess
import sys

from tools.dev.check import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "dev", "option_pages.py"), "--check"], check=False).returncode)
