#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The harness's Store behaves alike in its three forms.

    tests/tools/store_test.py [CASE...]
"""
import contextlib
import functools
import os
import signal
import subprocess
import sys
from pathlib import Path

from tests.harness.any_store import any_store, new_store
from tests.harness.counter import equal, true
from tests.harness.form import VARIABLE, Form
from tests.harness.load import Load, OnFailure
from tests.harness.paths import ROOT, python_path
from tests.harness.server_world import has, open_files, run_cases
from tests.harness.store_client import port_of
from tests.harness.waiting import until

BODY = bytes(range(256)) * 2048


def processes_in(world):
    found = subprocess.run(["pgrep", "--full", world.base], capture_output=True, text=True, check=False)
    return found.stdout.split()


def listens_on(pid, address):
    rows = map(str.split, Path("/proc/net/tcp").read_text().splitlines()[1:])
    sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port_of(address):04X}")}
    return bool(sockets & open_files(pid))


def serves_and_restarts(form, world):
    audit = Path(world.base, "audit.json")
    store = any_store(world, "--audit-file", str(audit), "--slow-failed-sign-ins", "off", form=form)
    equal((store.form, store.alive(), store.http("/readyz")[0]), (form, True, 200), "the new store")
    equal((store.s3().make_bucket("bucket").status, store.s3().put("bucket", "key", BODY).status), (200, 200), "the writes")
    equal([store.status()["buckets"], store.admin_request("GET", "status")["buckets"]], [1, 1], "the buckets")
    has(store.output("user", "disable", "nobody", status=1), "nobody")
    true(store.metric("cairn_s3_received_bytes_total") >= len(BODY) and store.memory_bytes() > 0, "metrics and memory")
    equal([listens_on(pid, address) for pid, address in zip(store.gateway_pids(), store.gateway_addresses, strict=True)],
          [True] * len(store.gateway_addresses), "the measured processes are those that serve S3")
    has(store.log, "level=info")

    for on_failure in OnFailure:
        with Load(store.s3, "bucket", on_failure, pause_seconds=0) as load:
            load.await_writes(4)
    store.s3().delete("bucket", f"load{load.acknowledged[0]}")
    with contextlib.suppress(AssertionError):
        load.verify()
        raise RuntimeError("the load has overlooked a lost object")

    url = store.url
    equal((store.stop(), store.alive(), processes_in(world)), (0, False, []), "after a stop")
    has(audit.read_text(), "PutObject", "the file that an option named")
    store.start().kill()
    equal((store.alive(), processes_in(world)), (False, []), "after a kill")
    equal(store.start().url, url, "the address")
    for number in range(len(store.gateway_addresses)):
        true(store.gateway_s3(number).get("bucket", "key").body == BODY, f"the object at gateway {number}")
    store.close()
    equal(processes_in(world), [], "processes that are left")


def a_supervisor_does_not_hide_a_crash(world):
    store = any_store(world, form=Form.CLUSTER)
    true(store.alive(), "the new store is alive")
    os.kill(store.gateway_pids()[0], signal.SIGKILL)
    until("the supervisor has logged the crash", lambda: "event=role_failed" in store.log)
    equal((store.missing(), store.alive()), ([], False), "after the crash of a gateway")
    has(store.log_tail(1), "event=role_failed")


def an_unknown_form_is_an_error(_world):
    def python(value, *words):
        return subprocess.run([sys.executable, "-B", *words], env={**os.environ, **python_path(), VARIABLE: value}, cwd=ROOT,
                              capture_output=True, text=True, check=False)
    for value in ("", "Cluster"):
        for words in (["-c", "from tests.harness.any_store import new_store; new_store()"], ["-m", "tests.runner", "full", "--list"],
                      ["-m", "pytest", "--suite=store", "--collect-only"]):
            done = python(value, *words)
            true(done.returncode != 0, f"{words} accepts {value!r}")
            has(done.stderr, [f"{VARIABLE} is {value!r}", "server, cluster, roles"])


def a_named_form_is_kept(world):
    before = os.environ.get(VARIABLE)
    os.environ[VARIABLE] = "cluster"
    try:
        equal([new_store(form, world=world).form for form in (None, *Form)], [Form.CLUSTER, *Form], "the forms")
        world.form = Form.SERVER
        equal(any_store(world).form, Form.SERVER, "the form that a case has named")
    finally:
        del os.environ[VARIABLE]
        os.environ.update({} if before is None else {VARIABLE: before})


CASES = {**{f"{form}_serves_and_restarts": functools.partial(serves_and_restarts, form) for form in Form},
         **{case.__name__: case for case in (a_supervisor_does_not_hide_a_crash, an_unknown_form_is_an_error, a_named_form_is_kept)}}

if __name__ == "__main__":
    run_cases("store", CASES)
