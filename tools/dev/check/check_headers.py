#!/usr/bin/env -S PYTHONPATH=. python3 -B
"""Every header compiles alone. Several at a time, syntax only. Passes are cached by content."""
import concurrent.futures
import os
import subprocess
from pathlib import Path

from tools.dev.check import tree
from tools.dev.lint import content_cache

PACKAGES = ["libuv", "jansson", "libcurl", "libxml-2.0", "libisal", "rocksdb", "openssl"]


def cache_key(path):
    return content_cache.digest(tree.text("tools/dev/check/check_headers.py"), content_cache.package_versions("build"),
                                content_cache.digest_of_c_file(Path(tree.ROOT), path))


def compile_alone(path, flags):
    key = cache_key(path)
    if content_cache.has_passed(key):
        return path, 0, ""
    source = f'#include "{path}"\n#include "{path}"\n'
    run = subprocess.run(["cc", "-std=c2x", "-D_GNU_SOURCE", '-DCAIRN_VERSION="0"', "-fsyntax-only", "-Wall", "-Wextra",
                          "-Wstrict-prototypes", "-Werror", "-x", "c", "-I", tree.ROOT, *flags, "-"],
                         input=source, text=True, capture_output=True)
    if run.returncode == 0 and cache_key(path) == key:
        content_cache.remember_pass(key)
    return path, run.returncode, run.stderr


def main():
    flags = subprocess.run(["pkg-config", "--cflags", *PACKAGES], check=True, capture_output=True,
                           text=True).stdout.split()
    flags = [f.replace("-I", "-isystem", 1) if f.startswith("-I") else f for f in flags]
    findings = []
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count() or 1) as pool:
        for path, status, errors in pool.map(lambda p: compile_alone(p, flags), tree.files(".h")):
            if status != 0:
                findings.append((path, 1, "does not compile alone:\n" + errors))
    tree.finish(findings)


main()
