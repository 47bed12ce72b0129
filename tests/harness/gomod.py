"""Go programs from the go command's own module proxy, built in build/clients; Skip where they cannot be had."""
import os
import shutil
import subprocess

from tests.harness.counter import Skip
from tests.harness.fetching import CACHE, one_at_a_time
from tests.harness.process import need


def program(name, version):
    """Where `build` puts it."""
    return os.path.join(CACHE, f"{name}-{version}")


@one_at_a_time
def build(name, package, version, replace=()):
    """The built command of a package, as a tool of a module of its own: so the replacements that its go.mod names can be repeated, which
    `go install` refuses. The go command checks what comes against its checksum database."""
    need("go")
    target = program(name, version)
    if not os.path.exists(target):
        folder = target + ".module"
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        with open(os.path.join(folder, "go.mod"), "w", encoding="utf-8") as f:
            f.write("module client\n" + "".join(f"replace {line}\n" for line in replace))
        _go(["get", "-tool", f"{package}@{version}"], folder)
        _go(["build", "-ldflags", "-s -w", "-o", target, package], folder)
        shutil.rmtree(folder)
    return target


@one_at_a_time
def build_main(name, version, source, modules):
    """The same of a main package of our own, in the folder `source`, on these MODULE@VERSION."""
    need("go")
    target = program(name, version)
    if not os.path.exists(target):
        folder = target + ".module"
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(source, folder)
        for arguments in (["mod", "init", name], ["get", *modules], ["build", "-mod=mod", "-ldflags", "-s -w", "-o", target, "."]):
            _go(arguments, folder)
        shutil.rmtree(folder)
    return target


def _go(arguments, folder):
    done = subprocess.run(["go", *arguments], cwd=folder, env=dict(os.environ, CGO_ENABLED="0"), capture_output=True, text=True,
                          timeout=3600)
    if done.returncode != 0:
        raise Skip(f"go {arguments[0]} failed: {done.stderr.strip()[-300:]}")
