#!/usr/bin/env python3
"""The manual, docs/reference/configuration.md and the example cairn.ini say of options what the program's own table says."""
import os
import subprocess
import sys

import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "option_pages.py"), "--check"], check=False).returncode)
