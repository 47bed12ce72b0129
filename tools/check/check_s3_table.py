#!/usr/bin/env python3
"""docs/reference/s3.md says what the wire tests say, and each operation that is answered has one; docs/internals/s3-surface.md marks the others."""
import os
import subprocess
import sys

import tree

sys.exit(subprocess.run([sys.executable, os.path.join(tree.ROOT, "tools", "s3_table.py"), "--check"], check=False).returncode)
