#!/usr/bin/env -S PYTHONPATH=. /usr/bin/python3 -B
"""The ordinary build as a user installs it, and the refusals of the build's own tools.

    tests/packages/install_test.py [--list | CASE...]
"""
import hashlib
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.counter import Counter, choose, equal, true
from tests.harness.paths import binary
from tests.harness.tls_server import TlsServer
from tests.packages.dist_world import ROOT, run
from tools.dev.dist import program, sources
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


def another_system_is_told_the_way(folder):
    """A mock of Fedora: its os-release, and a dpkg-query that knows no package. apt-get is a mock that fails."""
    (folder / "os-release").write_text('ID=fedora\nPRETTY_NAME="Fedora Linux 42"\n')
    for name in ("dpkg-query", "apt-get", "sudo"):
        (folder / name).symlink_to("/bin/false")
    for target in ("serve", "test", "install", "dist"):
        done = make(target, CAIRN_OS_RELEASE=folder / "os-release", PATH=f"{folder}:{os.environ['PATH']}")
        true(done.returncode != 0 and re.match(r".*Debian 12.*Fedora Linux 42.*'make dist'", done.stdout), done.stdout)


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
        true(re.search(rf"\n  {name} +{run('pkg-config', '--modversion', name)}", details), details)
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
         installations_take_turns)


def main():
    counter, cases = Counter("install"), {case.__name__: case for case in CASES}
    for name in choose(cases, sys.argv[1:]):
        with tempfile.TemporaryDirectory() as folder:
            counter.case(name, cases[name], Path(folder))
    counter.finish()


if __name__ == "__main__":
    main()
