#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The ordinary build as a user installs it, and the refusals of the build's own tools.

    tests/packages/install_test.py [--list | CASE...]
"""
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.counter import Counter, choose, equal, true
from tests.harness.paths import binary
from tests.harness.tls_server import TlsServer
from tests.packages.dist_world import ROOT, run
from tools.dev.dist import program, raft, sources
from tools.dev.dist.steps import DistError


def make(*arguments, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}
    return subprocess.run(["make", *arguments], cwd=ROOT, env=environment | variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)


def refusal(function, *arguments):
    try:
        function(*arguments)
    except DistError as error:
        return str(error)
    raise AssertionError(f"{function.__name__} accepted {arguments}")


def dead_links(manual):
    pages = [manual / "README", *manual.rglob("*.md")]
    links = [(page, target) for page in pages for target in re.findall(r"\]\((?!\w+:)([^)#\s]+)", page.read_text())]
    true(len(links) > 1000, f"the manual has only {len(links)} links")
    return [f"{page.relative_to(manual)}: {target}" for page, target in links if not (page.parent / target).exists()]


def installs_and_uninstalls(folder):
    prefix, where = folder / "staging area/opt/store", [f"DESTDIR={folder}/staging area", "PREFIX=/opt/store"]
    done = make("install", "--old-file=build", *where)
    equal(done.returncode, 0, done.stdout)
    equal(run(prefix / "bin/cairn", "version"), run(binary(), "version"))
    for name in ("man/man1/cairn.1", "man/man1/cairn-status.1", "man/man5/cairn-config.5", "bash-completion/completions/cairn",
                 "zsh/site-functions/_cairn", "fish/vendor_completions.d/cairn.fish", "doc/cairn/guides/install.md", "cairn/cairn.ini"):
        true("cairn" in (prefix / "share" / name).read_text(), name)
    for name, successor in (("KMS.md", "reference/encrypt.md#kms-keys"), ("OPERATIONS.md", "reference/alerts.md#cairndiskdown"),
                            ("operate/tls.md", "../guides/secure.md#serve-https"),
                            ("operate/alerts.md", "../reference/alerts.md#cairndiskdown")):
        true(f"]({successor})" in (prefix / "share/doc/cairn" / name).read_text(), f"the former page {name}")
    equal(dead_links(prefix / "share/doc/cairn"), [], "links to files that are not installed")
    true("\nExecStart=/opt/store/bin/cairn server " in (prefix / "lib/systemd/system/cairn-server.service").read_text(), "the unit's path")
    true(not (ROOT / "build/release/install_manifest.txt").exists(), "after sudo, this file would stop the user's next installation")
    (prefix / "bin/other").touch()
    equal(make("uninstall", *where).returncode, 0)
    equal([path for path in folder.rglob("*") if not path.is_dir()], [prefix / "bin/other"], "files that are left")
    true("nothing is installed" in make("uninstall", *where).stdout, "a second uninstall")


def only_a_real_installation_runs_apt(folder):
    true(make("--dry-run", "install").stdout.startswith("tools/dev/install.sh build\n"), "make install does not begin with make deps")
    true("tools/dev/install.sh" not in make("--dry-run", "install", f"DESTDIR={folder}").stdout, "a staged installation runs apt")


def mock_fedora(folder, **scripts):
    """Returns the variables of a system with Fedora's os-release, the user 1234:567, basic tools, and these scripts as its commands."""
    folder.mkdir(exist_ok=True)
    (folder / "os-release").write_text('ID=fedora\nPRETTY_NAME="Fedora Linux 42"\n')
    for name in ("make", "awk", "cat", "cut", "dirname", "git", "grep", "mkdir", "realpath", "sha256sum"):
        (folder / name).symlink_to(shutil.which(name))
    for name, script in ({"id": '[ "$1" = -u ] && echo 1234 || echo 567'} | scripts).items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    return {"CAIRN_OS_RELEASE": folder / "os-release", "PATH": str(folder), "CAIRN_ENGINE": ""}


def another_system_is_told_the_way(folder):
    system = mock_fedora(folder)
    for target, advice in (("serve", "install podman or docker"), ("test", "install podman or docker"),
                           ("dist", "install podman or docker"), ("install", "'make dist' gives you a package")):
        done = make(target, **system)
        true(done.returncode != 0 and re.fullmatch(rf"cairn: .*{advice}.*\nmake: .*\n", done.stdout), done.stdout)


def each_engine_runs_as_the_user(folder):
    """The engines are mocks, which print how they are told to run the container."""
    def engine(info):
        return f'case $1 in info) {info} ;; run) echo "${{0##*/}} ${{AS_ROOT:-plain}} $*" ;; esac'

    sudo, needs_root = 'AS_ROOT=sudo "$@"', engine('[ -n "$AS_ROOT" ] || { echo permission denied >&2; exit 1; }')
    for number, (scripts, expected) in enumerate((
            ({"podman": engine("echo true"), "docker": engine(":")}, r"podman plain run --rm --userns=keep-id .* --user 1234:567 "),
            ({"docker": engine("echo '[name=seccomp]'")}, r"docker plain run --rm --volume .* --user 1234:567 "),
            ({"docker": engine("echo '[name=seccomp name=rootless]'")}, r"docker plain run --rm --volume .* --user 0:0 "),
            ({"docker": needs_root, "sudo": sudo}, r"docker sudo run --rm --volume .* --user 1234:567 "),
            ({"podman": needs_root, "docker": engine(":"), "sudo": sudo}, r"docker plain run "))):
        done = make("test", "SUITE=s3", **mock_fedora(folder / str(number), **scripts))
        true(done.returncode == 0 and re.search(rf"{expected}.* tests/run.sh --suites s3\n", done.stdout), done.stdout)
    done = make("test", **mock_fedora(folder / "broken", docker=needs_root))
    true(done.returncode != 0 and "'docker info' fails: permission denied" in done.stdout, done.stdout)


def a_refused_library_comes_with_its_reason(folder):
    """The libraries are mocks: descriptions for pkg-config with another version. CMake looks for them in this order."""
    for module, version, reason in (("libxxhash", "0.7.3", "other checksums"), ("rocksdb", "8.9.1", "full or failing disk"),
                                    ("rdkafka", "1.9", "has been tested.*-DCAIRN_KAFKA=OFF")):
        description = folder / f"{module}.pc"
        description.write_text(f"Name: {module}\nDescription: a mock\nVersion: {version}\n")
        output = run("sh", "-c", 'cmake -G Ninja -S "$0" -B "$1" 2>&1', ROOT, folder / "build", status=1,
                     env=os.environ | {"PKG_CONFIG_PATH": str(folder)})
        true(re.search(f"not {version}: .*{reason}", " ".join(output.split())), output)
        description.unlink()
    run("cmake", folder / "build")  # the folder does not remember a refused version


def installations_take_turns(folder):
    """Mocks: a dpkg-query that knows no package, a sudo that changes nothing, and an apt-get that tries to take the script's lock."""
    (folder / "dpkg-query").symlink_to("/bin/false")
    (folder / "sudo").symlink_to("/usr/bin/env")
    (folder / "apt-get").write_text('#!/bin/sh\nflock --nonblock "$CAIRN_APT_DIR" echo apt: free || echo apt: locked\n')
    (folder / "apt-get").chmod(0o755)
    environment = os.environ | {"CAIRN_APT_DIR": str(folder), "PATH": f"{folder}:{os.environ['PATH']}"}
    output = run(ROOT / "tools/dev/install.sh", "fuzz", env=environment)
    equal(re.findall(r"^apt: (\w+)", output, re.MULTILINE), ["locked", "locked"], "during apt-get update and install")


def warnings_stop_only_developers(folder):
    for number, (options, stops) in enumerate((([], False), (["-DCAIRN_WERROR=ON"], True), (["-DCMAKE_BUILD_TYPE=Debug"], True))):
        run("cmake", "-G", "Ninja", "-S", ROOT, "-B", folder / str(number), *options)
        equal(" -Werror" in (folder / str(number) / "build.ninja").read_text(), stops, f"-Werror with {options}")


def version_lists_the_libraries(_folder):
    details = run(binary(), "version", "--verbose")
    true(details.startswith(run(binary(), "version")), details)
    for name in ("rocksdb", "raft"):
        version = run("pkg-config", "--modversion", name, env=os.environ | raft.environment())
        true(re.search(rf"\n  {name} +{version}", details), details)
    true(re.search(r"\n  PostgreSQL +libpq.so.5\n", details), details)


def a_variable_names_the_certificates(_folder):
    with TlsServer() as server, TlsServer() as stranger:
        for trusted, options, status in ((server, [], 0), (stranger, [], 1), (server, ["--ca", stranger.cert], 0),
                                         (stranger, ["--ca", stranger.cert], 1)):
            environment = server.client_environment() | {"SSL_CERT_FILE": trusted.cert}
            run(binary(), "status", *server.admin_words()[:2], *options, env=environment, status=status)


def sources_must_match_their_pins(folder):
    tarball, pin = folder / "mock_1.0.orig.tar.xz", sources.Pin("1.0-2", hashlib.sha256(b"source").hexdigest(), "MIT")
    tarball.write_bytes(b"source")
    sources.check_pin(folder / "mock_1.0-2+deb12u1.dsc", pin)
    true("older than 1.0-2" in refusal(sources.check_pin, folder / "mock_1.0-1.dsc", pin), "an older revision")
    tarball.write_bytes(b"changed")
    true("upstream tarball" in refusal(sources.check_pin, folder / "mock_1.0-2.dsc", pin), "another tarball")


def an_unportable_link_is_refused(folder):
    source = "unsigned arc4random(void); int main(void) { return arc4random() == 0; }"
    for name, options in (("program", []), ("a.o", ["-c"]), ("b.o", ["-c"])):
        run("cc", "-x", "c", "-", *options, "-o", folder / name, stdin=source)
    true("arc4random@GLIBC_2.36" in refusal(program.check_needs_only_glibc, folder / "program"), "a newer glibc")
    true("librocksdb" in refusal(program.check_needs_only_glibc, ROOT / "build/release/cairn"), "a shared library")
    true("main (a.o, b.o)" in refusal(program.check_symbols_are_unique, [folder / "a.o", folder / "b.o"], "nm"), "a name used twice")


CASES = (installs_and_uninstalls, only_a_real_installation_runs_apt, another_system_is_told_the_way, warnings_stop_only_developers,
         version_lists_the_libraries, a_variable_names_the_certificates, sources_must_match_their_pins, an_unportable_link_is_refused,
         installations_take_turns, each_engine_runs_as_the_user, a_refused_library_comes_with_its_reason)


def main():
    counter, cases = Counter("install"), {case.__name__: case for case in CASES}
    for name in choose(cases, sys.argv[1:]):
        with tempfile.TemporaryDirectory() as folder:
            counter.case(name, cases[name], Path(folder))
    counter.finish()


if __name__ == "__main__":
    main()
