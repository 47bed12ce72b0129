#!/usr/bin/env python3
"""The man pages, the references for commands and configuration, and the example cairn.ini agree with the program's tables."""
import os
import subprocess
import sys

import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "option_pages.py"), "--check"], check=False).returncode)
