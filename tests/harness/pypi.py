"""Programs from pip's own registry, each in an environment of its own in build/clients; Skip where they cannot be had."""
import os
import shutil
import subprocess
import sys

from tests.harness.counter import Skip
from tests.harness.fetching import CACHE, one_at_a_time


@one_at_a_time
def environment(name, packages):
    """Folder with the commands (python3 among them) of an environment that has these packages, as ["NAME==VERSION"]; only
    ready-made wheels, nothing is compiled or run to install them."""
    target = os.path.join(CACHE, name)
    done, wanted = os.path.join(target, "done"), "\n".join(packages)
    if not (os.path.exists(done) and open(done, encoding="utf-8").read() == wanted):
        shutil.rmtree(target, ignore_errors=True)
        _run([sys.executable, "-m", "venv", target])
        _run([os.path.join(target, "bin", "python3"), "-m", "pip", "install", "--quiet", "--only-binary", ":all:", *packages])
        with open(done, "w", encoding="utf-8") as f:
            f.write(wanted)
    return os.path.join(target, "bin")


def _run(command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    if done.returncode != 0:
        raise Skip(f"{' '.join(command[1:4])} failed: {(done.stderr or done.stdout).strip()[-300:]}")
