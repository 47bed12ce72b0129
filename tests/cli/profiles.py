#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Profiles, and which store a command talks to (docs/reference/quick-start.md)."""
import hashlib
import json
import os
import re
import subprocess
from pathlib import Path

from tests.harness.manual import blocks
from tests.harness.paths import binary
from tests.harness.server_world import equal, has, run_cases, true


def shell(world, script, typed=""):
    path = os.pathsep.join([world.base, os.path.dirname(binary()), os.environ["PATH"]])
    done = subprocess.run(["bash", "-ec", script], cwd=world.base, env=world.environment({"PATH": path, "no_proxy": "*"}), input=typed,
                          capture_output=True, text=True, timeout=200, check=False)
    equal(done.returncode, 0, f"{script}: {done.stderr}")
    return done.stdout


def banner_command(up):
    return re.search(r"^  .* profile add .*$", up.out, re.M)[0]


def keys_of(up):
    return {"CAIRN_ACCESS_KEY": up.access, "CAIRN_SECRET_KEY": up.secret}


def refused(world, words, *args, env=None):
    done = world.cairn(*args, env=env)
    true(done.returncode != 0, f"{args} has succeeded")
    has(done.stderr, words)


def store_reached(world, *args, env=None):
    done = world.cairn("status", "--json", *args, env=env)
    equal(done.returncode, 0, done.stderr)
    return os.path.basename(json.loads(done.stdout)["disks"][0]["path"])


def sources_are_never_mixed(world):
    local, prod = world.up([world.dir("local")]), world.up([world.dir("prod")])
    [add] = blocks("docs/guides/quick-start.md", "Save a profile")
    [switch] = blocks("docs/reference/quick-start.md", "Profiles")
    for port, real in ((9000, prod.port), (9001, prod.admin_port)):
        add = add.replace(f"https://s3.example.org:{port}", f"http://127.0.0.1:{real}")
    shell(world, banner_command(local))
    shell(world, add.replace("ACCESS-KEY", prod.access), prod.secret)
    address = {"CAIRN_ADMIN": f"127.0.0.1:{prod.admin_port}"}
    exported = {**keys_of(prod), **address}
    equal(store_reached(world), "local", "the current profile")
    equal(store_reached(world, env=exported), "prod", "the environment")
    equal(store_reached(world, env={"CAIRN_PROFILE": "prod"}), "prod", "CAIRN_PROFILE")
    equal(store_reached(world, "--profile", "local", env=exported), "local", "--profile")
    equal(store_reached(world, "--admin", f"127.0.0.1:{local.admin_port}", env={**keys_of(local), **address}), "local", "--admin")
    refused(world, "no profile 'absent'", "status", "--profile", "absent", env=exported)
    refused(world, "no keys", "status", env=address)
    refused(world, "CAIRN_PROFILE is set together", "status", env={**exported, "CAIRN_PROFILE": "local"})
    refused(world, "set CAIRN_ADMIN", "status", env={**keys_of(prod), "CAIRN_ENDPOINT": f"127.0.0.1:{prod.port}"})
    refused(world, "exported keys belong", "profile", "add", "third", "--admin", f"127.0.0.1:{local.admin_port}", env=exported)
    has(world.cairn("profile", "use", "local", env=exported).stderr, "unset CAIRN_ACCESS_KEY CAIRN_SECRET_KEY CAIRN_ADMIN")
    printed = shell(world, switch)
    has(printed, ["* local", "  prod", "The current profile is 'prod'", "There is no current profile"])
    true(prod.secret not in printed, "a secret was printed")
    refused(world, "no keys", "status", "--admin", address["CAIRN_ADMIN"])


def profiles_are_managed(world):
    Path(world.base, "secret").write_text("secret-key\n")
    Path(world.base, "ca #1.pem").touch()
    keys = ["--access-key", "key", "--secret-key-file", "secret"]
    has(shell(world, "cairn profile list"), "no profiles")
    shell(world, "CAIRN_ACCESS_KEY=old CAIRN_SECRET_KEY=secret-key cairn profile add default")
    equal(Path(world.base, "home/.config/cairn/profile").stat().st_mode & 0o777, 0o600, "mode")
    refused(world, "--replace", "profile", "add", "default", *keys)
    refused(world, "not a profile name", "profile", "add", "../x", *keys)
    refused(world, "no profile", "profile", "remove", "../profile")
    refused(world, "no profile", "profile", "use", "x")
    refused(world, "no keys", "profile", "add", "x", "--access-key", "key")
    refused(world, "CA file", "profile", "add", "x", "--ca", "absent", *keys)
    refused(world, "--endpoint", "profile", "add", "x", "--endpoint", "s3://bucket", *keys)
    shell(world, f"cairn profile add default --replace {' '.join(keys)} --endpoint https://s3.example.org:9000 "
                 "--region eu-1 --ca 'ca #1.pem'")
    equal(json.loads(shell(world, "cairn profile list --json")),
          {"current": "default", "profiles": [{"name": "default", "endpoint": "https://s3.example.org:9000", "admin": None,
                                               "region": "eu-1", "ca": f"{world.base}/ca #1.pem", "access_key": "key"}]}, "list")
    has(shell(world, f"cairn profile add secret --use {' '.join(keys)}"), "current profile is 'secret'")
    has(shell(world, "cairn profile remove secret"), "current profile is 'default'")


def profiles_as_people_type_them(world):
    path = Path(world.base, "typed")
    path.touch(0o600)
    for name, secret in (("hash", "#se#cret;1"), ("quotes", '"secret-1"')):
        up = world.up([world.dir(name)], env={"CAIRN_ROOT_ACCESS_KEY": "rootkey", "CAIRN_ROOT_SECRET_KEY": secret})
        true(secret not in up.out, "a chosen secret was printed")
        shell(world, banner_command(up) + " --replace", secret)
        equal(store_reached(world), name, "the banner's profile")
        for text in (f"access_key = rootkey\nsecret_key = {secret}\n",
                     f"\ufeffACCESS_KEY =\u00a0rootkey # checked\r\nSecret_Key={secret} ; new\r",
                     f"access_key = \"rootkey\"\nsecret_key = '{secret}'\n"):
            path.write_bytes(f"{text}admin = 127.0.0.1:{up.admin_port}\n".encode())
            equal(store_reached(world, "--profile", "typed"), name, repr(text))
    path.write_text("[one]\naccess_key = a\n[two]\naccess_key = b\n")
    refused(world, ["typed:4", "two sections"], "status", "--profile", "typed", "--admin", f"127.0.0.1:{up.admin_port}")
    path.rename(path.with_name("local"))
    refused(world, "both a profile and a file", "status", "--profile", "local", "--admin", f"127.0.0.1:{up.admin_port}")


def apply_refuses_a_foreign_profile(world):
    address = f"127.40.{os.getpid() // 250 % 250}.{os.getpid() % 250 + 1}"  # the file implies port 9001
    world.up([world.dir("other")], admin=f"{address}:9001")
    shell(world, banner_command(world.up([world.dir("local")])))
    Path(world.base, "cluster.yaml").write_text(f"nodes:\n  v: {{address: {address}, roles: [metadata]}}\n")
    refused(world, "'local' names none of this file's voters", "apply", "cluster.yaml", "--dry-run", env={"PATH": world.base})


def login_chooses_its_endpoint(world):
    """No request is sent: the token's file is absent, so a login succeeds only if keys for the chosen endpoint are in the cache."""
    up = world.up(world.dirs(1))
    saved, exported = f"http://127.0.0.1:{up.port}", f"http://localhost:{up.port}"
    shell(world, f"""{banner_command(up)}
          echo secret-key | cairn profile add admin-only --admin 127.0.0.1:{up.admin_port} --access-key key
          umask 077; printf 'access_key = key\\nsecret_key = secret-key\\n' >keys-only; mkdir -p ~/.cache/cairn""")
    login = ["--credential-process", "--token-file", "absent"]
    aws = {"AWS_ENDPOINT_URL": exported}
    for options, env, expected in (
        ([], {}, saved),
        ([], aws, exported),
        ([], {"CAIRN_ENDPOINT": exported}, exported),
        (["--profile", "local"], aws, saved),
        (["--profile", "local", "--endpoint", exported], {}, exported),
        (["--profile", "keys-only"], aws, exported),
        ([], {**aws, "CAIRN_PROFILE": "local"}, saved),
    ):
        for endpoint in (saved, exported):
            name = hashlib.sha256("\n".join([endpoint, *login, *options, ""]).encode()).hexdigest()[:32]
            Path(world.base, f"home/.cache/cairn/login-{name}.json").write_text(
                json.dumps({"AccessKeyId": endpoint, "Expiration": "2999-01-01T00:00:00Z"}))
        has(world.cairn("login", *login, *options, env=env).stdout, expected, f"{options} {env}")
    refused(world, "no S3 endpoint", "login", *login, "--profile", "admin-only")
    refused(world, "no S3 endpoint", "login", *login, "--profile", "admin-only", env=aws)


def bench_takes_the_exported_endpoint(world):
    up = world.up(world.dirs(1), "--region", "eu-1")
    address = f"127.0.0.1:{up.port}"
    for exported, options in ((f"http://{address}", []), (address, []), ("not an address", ["--endpoint", f"http://{address}"])):
        done = world.cairn("bench", "put", "--objects", "1", "--concurrency", "1", *options,
                           env={**keys_of(up), "CAIRN_ENDPOINT": exported, "CAIRN_REGION": "eu-1"})
        equal(done.returncode, 0, done.stderr)


def unused_variables_do_no_harm(world):
    """A script for release 0.9.0 may use these names for values of its own."""
    up = world.up([world.dir("local")])
    own = {**keys_of(up), "CAIRN_ENDPOINT": f"http://127.0.0.1:{up.port}/bucket", "CAIRN_ADMIN": "ann"}
    equal(store_reached(world, "--admin", f"127.0.0.1:{up.admin_port}", env=own), "local", "--admin")
    refused(world, "CAIRN_ADMIN", "status", env=own)


if __name__ == "__main__":
    run_cases("profiles", {case.__name__: case for case in (
        sources_are_never_mixed, profiles_are_managed, profiles_as_people_type_them, apply_refuses_a_foreign_profile,
        login_chooses_its_endpoint, bench_takes_the_exported_endpoint, unused_variables_do_no_harm)})
