"""Programs from conda-forge, each in a folder of its own in build/clients; Skip where micromamba is not installed."""
import os
import shutil
import subprocess

from counter import Skip
from fetching import CACHE, one_at_a_time


@one_at_a_time
def programs(package: str) -> str:
    """The folder with the commands of a package."""
    folder = os.path.join(CACHE, "conda-" + package)
    done_mark = os.path.join(folder, "done")
    micromamba = shutil.which("micromamba")
    if os.path.exists(done_mark):
        return os.path.join(folder, "bin")
    if micromamba is None:
        raise Skip(f"micromamba, which fetches {package}, is not installed")
    shutil.rmtree(folder, ignore_errors=True)  # of a run that was interrupted
    command = [micromamba, "create", "--yes", "--quiet", "--prefix", folder, "--channel", "conda-forge", package]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        shutil.rmtree(folder, ignore_errors=True)
        raise Skip(f"micromamba cannot fetch {package}: {(done.stderr or done.stdout).strip()[-300:]}")
    open(done_mark, "w", encoding="utf-8").close()
    return os.path.join(folder, "bin")
