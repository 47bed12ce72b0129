#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The command line as a person uses it: help, synonyms, spellings of buckets and durations, warnings, and completion in real shells."""
import json
import os
import pty
import re
import select
import signal
import subprocess
from pathlib import Path

from tests.harness.any_store import any_store
from tests.harness.paths import binary
from tests.harness.server_world import equal, has, run_cases, true
from tests.harness.waiting import until

REFERENCE = Path(__file__).parents[2] / "docs/reference/cli.md"
# What is typed before Tab, and what the last word becomes.
COMPLETIONS = [("statu", "status"), ("kms key sche", "schedule-delete"), ("--admin 127.0.0.1:1 user dis", "disable"),
               ("user add ann --disp", "--display-name"), ("quota set acc", "account"), ("usage --by pre", "prefix"),
               ("inventory ", "list"), ("help durab", "durability"), ("server --s3-li", "--s3-listen"),
               ("policy put p only-", "only-file.json"), ("metadata --data only-", "only-file.json")]


def ask(up, line):
    code, out, err = up.cli(*line.split())
    equal((code, err), (0, ""), f"cairn {line}")
    return out


def the_overview_fits_two_screens(world):
    text = world.cairn("--help").stdout
    true(len(text.splitlines()) <= 48 and max(map(len, text.splitlines())) <= 80, text)
    documented = re.findall(r"^### cairn (.*)", REFERENCE.read_text(), re.M)
    equal(re.findall(r"^  ([a-z_]\S*)", world.cairn("help", "--all").stdout, re.M), documented, "commands")
    equal(set(documented) - set(re.split(r"[\s,]+", text)), set(), "commands that the overview lacks")
    typo = world.cairn("stauts")
    equal((typo.returncode, typo.stdout), (2, ""), "a typing error")
    has(typo.stderr, "Did you mean 'cairn status'?", "the suggestion")


def every_command_has_help(world):
    sections = re.findall(r"^####? cairn ([^\n]*)\n(.*?)(?=^#|\Z)", REFERENCE.read_text(), re.M | re.S)
    true(len(sections) > 200, "too few commands were found")
    for name, text in sections:
        run = world.cairn("help", *name.split())
        equal((run.returncode, run.stderr), (0, ""), name)
        has(run.stdout, ["Usage: cairn", f"cairn {name}", *re.findall(r"^- `(--[\w-]+)", text, re.M)], name)


def other_spellings_do_the_same(world):
    up = any_store(world, "--audit-file", os.path.join(world.base, "audit"))
    equal(up.s3().make_bucket("photos").status, 200, "make bucket")
    ask(up, "--json user add ann")
    equal(ask(up, "user info ann")["name"], "ann", "info")
    code, _, err = up.cli("user", "ls", "--force")
    equal((code, err), (0, "cairn: warning: --force does not apply to 'cairn user list'\n"), "an option that used to be ignored")
    for line in ("bucket show {}", "bucket etag {} md5", "quota set bucket {} --size 1GiB", "quota show bucket {}", "journal list {}",
                 "access report --bucket {}", "policy simulate ann s3:GetObject {}/key", "replication status {}"):
        equal(ask(up, line.format("s3://photos")), ask(up, line.format("photos")), line)
    equal(ask(up, "usage track photos/2026/")["name"], "photos/2026/", "a prefix without s3://")
    ask(up, "user rm ann")
    equal(ask(up, "user ls")["users"], [], "users")

    key = ask(up, "kms key add")["id"]
    equal([ask(up, f"kms key rotate {key} --every {every}")["rotate_days"] for every in ("90d", "91", "2400h")], [90, 91, 100], "days")
    own = f"127.0.0.1:{up.admin_port}"  # neither the provider nor the target is ever called
    provider = ask(up, f"idp add sso oidc https://{own} client-id=1h max-seconds=1h")["settings"]
    equal((provider["max-seconds"], provider["client-id"]), ("3600", "1h"), "settings")
    ask(up, f"target create hook webhook http://{own}/ timeout=5s")
    ask(up, "usage --every 1d")
    until("the record is found", lambda: "CreateBucket" in up.cli("audit", "find", "--since", "1h", json_wanted=False)[1])
    equal(up.cli("audit", "find", "--until", "1h", json_wanted=False)[:2], (0, ""), "records older than an hour")
    by_age, by_date = (up.cli("changes", "s3://photos", "--reader", "r", "--since", since, json_wanted=False)
                       for since in ("1d", "2020-01-01"))
    equal(by_age, by_date, "changes since a time before the bucket existed")


def a_policy_for_another_account_warns(world):
    up = any_store(world)
    equal(up.s3().make_bucket("photos").status, 200, "make bucket")
    for name, effect, resource in (("exact", "Allow", ["arn:aws:s3:::other", "arn:aws:s3:::photos/*"]),
                                   ("pattern", "Allow", "arn:aws:s3:::pho*"), ("absent", "Allow", "arn:aws:s3:::photo/*"),
                                   ("denying", "Deny", "arn:aws:s3:::photos/*")):
        statement = {"Effect": effect, "Action": "s3:*", "Resource": resource}
        Path(world.base, name).write_text(json.dumps({"Version": "2012-10-17", "Statement": [statement] if name == "exact" else statement}))
        ask(up, f"policy put {name} {name}")
    for policy in ("absent", "denying", "readwrite"):
        ask(up, f"user create {policy} --policy {policy}")
    for policy in ("exact", "pattern"):
        code, _, err = up.cli("user", "create", "app", "--policy", policy)
        equal(code, 0, err)
        has(err, ["warning", "bucket photos", "cairn user delete app", "--account root"], policy)
        equal(ask(up, "policy simulate app s3:PutObject photos/a")["allowed"], False, "before following the advice")
        ask(up, "user delete app")
        ask(up, f"user create app --policy {policy} --account root")
        equal(ask(up, "policy simulate app s3:PutObject photos/a")["allowed"], True, "after following the advice")
        ask(up, "user delete app")


def shell_environment(world):
    Path(world.base, "only-file.json").touch()
    return {"PATH": f"{os.path.dirname(binary())}:{os.environ['PATH']}", "HOME": world.base, "TERM": "dumb"}


def read_until(terminal, pattern):
    seen = ""
    while not (found := re.search(pattern, seen, re.S)):
        true(select.select([terminal], [], [], 60)[0], f"the shell printed only {seen!r}")
        seen += os.read(terminal, 4096).decode(errors="replace")
    return found


def press_tab(world, shell, setup):
    """Completes each line at a terminal, and then puts printf before it, so that the line is shown and never run."""
    environment = shell_environment(world)
    pid, terminal = pty.fork()
    if pid == 0:
        os.chdir(world.base)
        os.execvpe(shell[0], shell, environment)
    try:
        os.write(terminal, f"{setup}; PS1=REA''DY\n".encode())
        read_until(terminal, "READY")
        for typed, expected in COMPLETIONS:
            os.write(terminal, f"cairn {typed}\t\x01printf '[%s]' \n".encode())
            equal(read_until(terminal, r"\[cairn\]\S*\[([\w.-]+)\].*READY")[1], expected, f"cairn {typed}")
    finally:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
        os.close(terminal)


def bash_completes(world):
    press_tab(world, ["bash", "--norc"], "source <(cairn completion bash)")


def zsh_completes(world):
    start = "bindkey -e; autoload compinit; compinit -u -D"
    press_tab(world, ["zsh", "-f"], f"{start}; source <(cairn completion zsh)")
    press_tab(world, ["zsh", "-f"], f"cairn completion zsh >_cairn; fpath=($PWD $fpath); {start}")


def fish_completes(world):
    for typed, expected in COMPLETIONS:
        run = subprocess.run(["fish", "-c", f"cairn completion fish | source; complete -C 'cairn {typed}'"], env=shell_environment(world),
                             cwd=world.base, capture_output=True, text=True, check=True)
        equal(([line.split("\t")[0] for line in run.stdout.splitlines()], run.stderr), ([expected], ""), f"cairn {typed}")


CASES = {case.__name__: case for case in (the_overview_fits_two_screens, every_command_has_help, other_spellings_do_the_same,
                                          a_policy_for_another_account_warns, bash_completes, zsh_completes, fish_completes)}

if __name__ == "__main__":
    run_cases("command_line", CASES)
