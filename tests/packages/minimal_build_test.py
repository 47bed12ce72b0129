#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A packager's build, in build/minimal: every optional part left out, and a shared libraft. It says what it lacks, and refuses that.

    tests/packages/minimal_build_test.py [--list | CASE...]
"""
import functools
import os
import re
import shutil
import sys
from pathlib import Path
from unittest import mock

from tests.harness.counter import Counter, choose, equal, true
from tests.harness.server import Server
from tests.packages.dist_world import BUILD_SECONDS, ROOT, run
from tools.dev.dist import raft

FOLDER = ROOT / "build/minimal"
# By option. Nothing listens on port 1.
ADDITIONS = {
    "AMQP": ("target", "add", "a", "amqp", "amqp://127.0.0.1:1"),
    "KAFKA": ("target", "add", "k", "kafka", "kafka://127.0.0.1:1/topic"),
    "LDAP": ("idp", "add", "corp", "ldap", "ldap://127.0.0.1:1", "user-base=dc=example,dc=org"),
    "MQTT": ("target", "add", "m", "mqtt", "mqtt://127.0.0.1:1/topic"),
    "NATS": ("target", "add", "n", "nats", "nats://127.0.0.1:1/subject"),
    "POSTGRESQL": ("target", "add", "p", "postgresql", "postgresql://127.0.0.1:1/events"),
    "REDIS": ("target", "add", "r", "redis", "redis://127.0.0.1:1", "stream=events"),
}
HEADERS = r"amqp|rdkafka|ldap\.h|mosquitto|nats/|libpq|hiredis|intel-ipsec|cmocka"


def declared_options() -> list[str]:
    return re.findall(r"(?m)^optional_library\((\w+)", (ROOT / "tools/dev/cmake/optional_deps.cmake").read_text())


def shared_raft() -> Path:
    prefix = FOLDER / "raft"
    shutil.copytree(raft.install(), prefix, dirs_exist_ok=True)
    run("cc", "-shared", "-o", prefix / "lib/libraft.so", "-Wl,--whole-archive", prefix / "lib/libraft.a", "-Wl,--no-whole-archive")
    (prefix / "lib/libraft.a").unlink()
    return prefix


@functools.cache
def program() -> Path:
    options = [f"-DCAIRN_{name}=OFF" for name in (*declared_options(), "IPSEC_MB", "CONSOLE")]
    run("cmake", "-G", "Ninja", "-S", ROOT, "-B", FOLDER, "-DCMAKE_BUILD_TYPE=None", "-DBUILD_TESTING=OFF", *options,
        env=os.environ | {"PKG_CONFIG_PATH": str(shared_raft() / "lib/pkgconfig")})
    run("ninja", "-C", FOLDER, timeout=BUILD_SECONDS)
    return FOLDER / "cairn"


def assert_names_the_cause(text: str, option: str) -> None:
    true(re.search(rf"(?i)built without {option}: .*-DCAIRN_{option}=ON", text), text)


def it_uses_no_optional_library() -> None:
    needed = run("readelf", "--dynamic", program())
    true("libraft.so" in needed, needed)
    equal(re.findall(r"hiredis|IPSec", needed), [], "linked libraries")
    equal(re.findall(rf"/usr/include/\S*(?:{HEADERS})\S*", run("ninja", "-C", FOLDER, "-t", "deps")), [], "included headers")


def version_says_what_is_missing() -> None:
    sections = dict(re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", run(program(), "version", "--verbose")))
    expected = {*declared_options(), "CONSOLE", *(["IPSEC_MB"] if os.uname().machine == "x86_64" else [])}
    equal(set(re.findall(r"-DCAIRN_(\w+)=OFF", sections["Built without"])), expected)
    true("  raft " in sections["Built against these shared libraries"], sections)
    equal(re.findall(r"(?m)^  (\w+)", sections["On this machine"]), ["glibc", "CA"], "what it looks for")


def each_missing_feature_is_refused() -> None:
    equal(sorted(ADDITIONS), sorted(declared_options()), "the options that this test knows")
    with mock.patch.dict(os.environ, CAIRN_BINARY=str(program())), Server() as server:
        for option, words in ADDITIONS.items():
            assert_names_the_cause(server.output(*words, status=1), option)
        server.output("target", "add", "hook", "webhook", "http://127.0.0.1:1/")


def it_serves_the_store_of_a_full_build() -> None:
    minimal = str(program())
    with Server() as server:
        for words in ADDITIONS.values():
            server.output(*words)
        with mock.patch.dict(os.environ, CAIRN_BINARY=minimal):
            server.restart()
            for option, (command, _, name, *_) in ADDITIONS.items():
                assert_names_the_cause(server.text(command, "test", name, status=1), option)
            s3 = server.s3()
            equal(s3.request("PUT", "/demo").status, 200)
            equal(s3.request("PUT", "/demo/key", body=b"stored").status, 200)
            equal(s3.request("GET", "/demo/key").body, b"stored")
            server.output("target", "remove", "k")


CASES = (it_uses_no_optional_library, version_says_what_is_missing, each_missing_feature_is_refused, it_serves_the_store_of_a_full_build)


def main() -> None:
    counter, cases = Counter("minimal_build"), {case.__name__: case for case in CASES}
    for name in choose(cases, sys.argv[1:]):
        counter.case(name, cases[name])
    counter.finish()


if __name__ == "__main__":
    main()
