"""Runs a command so that nothing of it is left afterwards: no process, mount, namespace or file in its TMPDIR.

    sandbox.py COMMAND...

The command is interrupted when this process's standard input closes, which also happens when the caller is killed. Every descendant
is reparented to this process, so daemons are found too. Under root the command gets a mount namespace, which ends with its last
process. Only a command that fails by itself keeps the files that it has left in its TMPDIR.
"""
import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
CLONE_NEWNS = 0x20000
MS_REC_PRIVATE = 0x4000 | 0x40000
CLEANUP_SECONDS = 15  # for the command's own clean-up of what outlives processes, such as cgroups

libc = ctypes.CDLL(None, use_errno=True)


def enter_child() -> None:
    for number in (signal.SIGINT, signal.SIGQUIT):  # a shell's background job inherits them ignored
        signal.signal(number, signal.SIG_DFL)
    if libc.unshare(CLONE_NEWNS) == 0:  # a user who may not do this cannot mount anything either
        libc.mount(None, b"/", None, MS_REC_PRIVATE, None)


def children() -> list[int]:
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):  # glob() fails if a process ends while it looks
        with contextlib.suppress(OSError, IndexError):
            if int(Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(int(pid))
    return found


def kill_descendants() -> None:
    """The children of a killed process become ours, so this repeats until there are none."""
    while True:
        for child in children():
            with contextlib.suppress(ProcessLookupError):
                os.kill(child, signal.SIGKILL)
        try:
            if os.waitpid(-1, os.WNOHANG)[0] == 0:
                time.sleep(0.01)
        except ChildProcessError:
            return


def interrupt_at_end_of_input(group: int, interrupted: threading.Event) -> None:
    os.read(0, 1)
    interrupted.set()
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, signal.SIGINT)
        time.sleep(CLEANUP_SECONDS)
        os.killpg(group, signal.SIGKILL)


def wait_for(command: int) -> int:
    """Reaps orphans meanwhile, as init would."""
    while True:
        child, status = os.wait()
        if child == command:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code


def remove(folder: str) -> None:
    subprocess.run(["chmod", "-R", "u+rwX", folder], capture_output=True, check=False)  # tests take permissions away
    shutil.rmtree(folder, ignore_errors=True)


def main() -> int:
    if libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl(PR_SET_CHILD_SUBREAPER)")
    folder = tempfile.mkdtemp(prefix="cairn-")
    os.chmod(folder, 0o1777)  # like /tmp: some tests run the server as another user
    environment = {**os.environ, "TMPDIR": folder, "XDG_STATE_HOME": folder}  # servers leave hints about their mounts there
    command = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL, env=environment, start_new_session=True,
                               preexec_fn=enter_child)  # there is no other thread yet
    interrupted = threading.Event()
    threading.Thread(target=interrupt_at_end_of_input, args=(command.pid, interrupted), daemon=True).start()
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, lambda *_: os.killpg(command.pid, signal.SIGKILL))
    status = wait_for(command.pid)
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, signal.SIG_IGN)
    kill_descendants()
    used = os.times()
    with contextlib.suppress(BrokenPipeError):  # the caller may have been killed
        print(f"used {used.children_user + used.children_system:.1f} s of processor time", flush=True)
    has_failed = 0 < status < 128 and not interrupted.is_set()
    if (has_failed or os.environ.get("CAIRN_TEST_KEEP")) and os.listdir(folder):
        print(f"kept {folder}")
    else:
        remove(folder)
    return status


if __name__ == "__main__":
    sys.exit(main())
