"""Programs from conda-forge, each in a folder of its own in build/clients; Skip where micromamba is not installed."""
import glob
import os
import shutil
import subprocess

from tests.harness.counter import Skip
from tests.harness.fetching import CACHE, one_at_a_time

# The S3 clients, which docs/reference/tested-clients.md lists. Other packages come in their newest version.
VERSIONS = {"litestream": "0.5.10", "minio-client": "2025.08.13.08.35.41", "opentofu": "1.11.5", "pyspark": "4.1.2",
            "terraform-provider-aws": "6.46.0"}


@one_at_a_time
def programs(package: str) -> str:
    """The folder with the commands of a package, which may be given as NAME==VERSION."""
    folder = os.path.join(CACHE, "conda-" + package.replace("==", "-"))
    done_mark = os.path.join(folder, "done")
    micromamba = shutil.which("micromamba")
    version = VERSIONS.get(package)
    if os.path.exists(done_mark) and (version is None or glob.glob(f"{folder}/conda-meta/{package}-{version}-*.json")):
        return os.path.join(folder, "bin")
    if micromamba is None:
        raise Skip(f"micromamba, which fetches {package}, is not installed")
    shutil.rmtree(folder, ignore_errors=True)  # of another version, or of a run that was interrupted
    wanted = package if version is None else f"{package}=={version}"
    command = [micromamba, "create", "--yes", "--quiet", "--prefix", folder, "--channel", "conda-forge", wanted]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        shutil.rmtree(folder, ignore_errors=True)
        raise Skip(f"micromamba cannot fetch {package}: {(done.stderr or done.stdout).strip()[-300:]}")
    open(done_mark, "w", encoding="utf-8").close()
    return os.path.join(folder, "bin")
