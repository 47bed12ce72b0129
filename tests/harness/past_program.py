"""The program of an earlier commit, built from the repository's history into build/previous/COMMIT."""
import os
import shutil
import subprocess

from tests.harness.counter import Skip
from tests.harness.fetching import one_at_a_time
from tools.dev.dist import raft

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FOLDER = os.path.join(ROOT, "build", "previous")


@one_at_a_time
def build(folder: str, preset: str, target: str) -> str:
    """Through ccache, so that a new checkout does not compile the old releases again. Returns the program's path."""
    env = os.environ | raft.environment()
    if folder != ROOT:
        env["CFLAGS"] = "-w"  # a newer compiler has new warnings, which some releases treat as errors
    if folder != ROOT and shutil.which("ccache"):  # older commits do not look for it themselves
        env.update(CMAKE_C_COMPILER_LAUNCHER="ccache", CCACHE_BASEDIR=folder, CCACHE_NOHASHDIR="1", CCACHE_DEPEND="1")
    script = next(path for path in (f"{folder}/tools/dev/build.sh", f"{folder}/tools/build.sh") if os.path.exists(path))
    done = subprocess.run([script, preset, target], env=env, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"build of {target} in {folder}: {(done.stdout + done.stderr)[-2000:]}")
    return os.path.join(folder, "build", preset, target)


def source_of(commit: str) -> str:
    folder = os.path.join(FOLDER, commit[:7])
    source_take(folder, commit)
    return folder


@one_at_a_time
def source_take(folder: str, commit: str) -> None:
    if os.path.exists(folder):
        return
    history = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=False) if shutil.which("git") else None
    if history is None or history.returncode != 0:
        raise Skip(f"the history of the repository is not here: no commit {commit} to build an earlier program from")
    shutil.rmtree(folder + ".new", ignore_errors=True)  # of a run that was interrupted
    os.makedirs(folder + ".new")
    subprocess.run(["tar", "-x", "-C", folder + ".new"], input=history.stdout, check=True)
    os.rename(folder + ".new", folder)


def program_of(commit: str) -> str:
    if subprocess.run(["pkg-config", "--exists", "libh2o", "rocksdb < 8"], check=False).returncode != 0:
        raise Skip(f"the program of {commit} needs the libh2o and RocksDB of Debian 12")
    return build(source_of(commit), "release", "cairn")
