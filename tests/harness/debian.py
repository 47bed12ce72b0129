"""Folders out of packages of Debian that would take a minute to install whole, kept in build/clients; Skip where they cannot be had."""
import glob
import os
import shutil
import subprocess

from tests.harness.counter import Skip
from tests.harness.fetching import CACHE, one_at_a_time
from tests.harness.process import need


@one_at_a_time
def folders(package, names):
    """Unpacks these folders of a package, as ["usr/share/x"]; returns the folder that has them."""
    target = os.path.join(CACHE, "debian-" + package)
    done, wanted = os.path.join(target, "done"), "\n".join(names)
    if not (os.path.exists(done) and open(done, encoding="utf-8").read() == wanted):
        shutil.rmtree(target, ignore_errors=True)
        os.makedirs(target)
        _run([need("apt-get"), "-q", "-o", "APT::Sandbox::User=root", "download", package], target)
        archive, files = glob.glob(os.path.join(target, "*.deb"))[0], os.path.join(target, "files.tar")
        with open(files, "wb") as f:
            _run([need("dpkg"), "--fsys-tarfile", archive], target, f)
        _run(["tar", "-xf", files, *("./" + name for name in names)], target)
        os.remove(files)
        os.remove(archive)
        with open(done, "w", encoding="utf-8") as f:
            f.write(wanted)
    return target


def _run(command, cwd, out=subprocess.DEVNULL):
    done = subprocess.run(command, cwd=cwd, stdout=out, stderr=subprocess.PIPE, timeout=300)
    if done.returncode != 0:
        raise Skip(f"{' '.join(command)[:200]} failed: {done.stderr.decode(errors='replace').strip()[-300:]}")
