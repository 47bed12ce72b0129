#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Setting up HTTPS as docs/reference/secure.md describes it, and the mistakes that people make on the way."""
import contextlib
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
from pathlib import Path

from tests.cli.profiles import banner_command, keys_of, refused, shell, store_reached
from tests.harness.manual import blocks
from tests.harness.ports import free_ports
from tests.harness.server_world import Skip, equal, has, run_cases, true
from tests.harness.waiting import until
from tests.server.operate import certificate


def certificate_path(up):
    return re.search(r"^  certificate +(.*)", up.out, re.M)[1]


def served_serial(port, ca, name="localhost"):
    context = ssl.create_default_context(cafile=ca)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    with socket.create_connection(("127.0.0.1", port)) as plain, context.wrap_socket(plain, server_hostname=name) as tls:
        return tls.getpeercert()["serialNumber"]


def self_signed(world):
    dirs = [world.dir("first disk"), world.dir("second")]
    up = world.up(dirs, "--tls-self-signed", "--region", "eu-1")
    ca = certificate_path(up)
    shell(world, banner_command(up) + "\ncairn status")
    has(shell(world, up.out.partition("Try it in another terminal:\n")[2] + "cairn status"), "it works")
    first = served_serial(up.port, ca)

    def serial_after_restart(name, *options):
        equal(world.running[-1].stop(), 0, "exit status")
        return served_serial(world.up(dirs[::-1], "--tls-self-signed", *options).port, ca, name)

    domain = ("bucket.s3.example.org", "--domain", "s3.example.org")
    second = serial_after_restart(*domain)
    true(second != first, "a new name needs a new certificate")
    equal(serial_after_restart(*domain), second, "the certificate is kept")
    Path(ca).with_suffix(".key").write_text("damaged")
    true(serial_after_restart("localhost") != second, "a damaged key is replaced")


def wrong_files_are_named(world):
    (cert, key), (_, other_key) = certificate(world, "one"), certificate(world, "other")
    for files, words in (((key, cert), "are swapped"), ((cert, other_key), "does not belong"), ((cert, cert), "holds no private key"),
                         ((key, key), "holds no certificate"), ((cert, "absent"), "No such file")):
        world.refused(world.dirs(1), words, "--tls-cert", files[0], "--tls-key", files[1])
    world.refused(world.dirs(1), "cannot be combined", "--tls-self-signed", "--tls-cert", cert, "--tls-key", key, code=2)


def agreed_cipher(port, tls12_ciphers=None):
    """None if the server refuses. Without a list, the client speaks TLS 1.3."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if tls12_ciphers:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(tls12_ciphers)
    try:
        with socket.create_connection(("127.0.0.1", port)) as plain, context.wrap_socket(plain) as tls:
            return tls.cipher()[0]
    except ssl.SSLError as error:
        has(error.reason, "ALERT")
        return None


def versions_and_ciphers(world):
    shell(world, "openssl req -x509 -newkey rsa:2048 -nodes -keyout rsa.key -out rsa.cert -subj /CN=localhost")
    files = ("--tls-cert", "rsa.cert", "--tls-key", "rsa.key")
    weak, strong, cbc = "AES128-SHA", "ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES128-SHA"
    aes128, aes256 = "TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"
    for options, wanted in (((), [weak, strong, cbc, aes128]),
                            (("--tls-min-version", "1.3"), [None, None, None, aes128]),
                            (("--tls-ciphers", aes256), [weak, strong, cbc, aes256]),
                            (("--tls-ciphers", f"{strong}, TLS_RSA_WITH_AES_128_CBC_SHA"), [weak, strong, None, aes256])):
        up = world.up(world.dirs(1), *files, *options)
        for port in (up.port, up.admin_port):
            equal([agreed_cipher(port, offer) for offer in (weak, f"{weak}:{strong}", cbc, None)], wanted, f"ciphers with {options}")
            up.process.send_signal(signal.SIGHUP)
            until("the certificate is reloaded", lambda up=up: "tls_reloaded" in up.log)
        equal(up.stop(), 0, "exit status")
    for words, *options in (("1.2 or 1.3", "--tls-min-version", "1.1"), ("'AES-TYPO'", "--tls-ciphers", f"{strong},AES-TYPO"),
                            ("'NULL-SHA'", "--tls-ciphers", "NULL-SHA"),
                            ("turns off", "--tls-ciphers", strong, "--tls-min-version", "1.3")):
        world.refused(world.dirs(1), words, *files, *options, code=2)
    world.refused(world.dirs(1), "need --tls-cert", "--tls-min-version", "1.3", code=2)
    world.refused(world.dirs(1), "RSA key", *files, "--tls-ciphers", "ECDHE-ECDSA-AES128-GCM-SHA256")

    up = world.up(world.dirs(1), "--tls-self-signed")
    trusted = Path(certificate_path(up)).read_text()
    equal(up.stop(), 0, "exit status")
    equal(world.spawn(world.dirs(1), "--tls-self-signed", "--tls-ciphers", strong).process.wait(), 1, "a cipher for another kind of key")
    equal(Path(certificate_path(up)).read_text(), trusted, "the self-signed certificate")


def wrong_addresses_are_named(world):
    other_ca, other_key = certificate(world, "other")
    plain, secure = world.up([world.dir("plain")]), world.up([world.dir("secure")], "--tls-self-signed")
    misnamed = world.up([world.dir("misnamed")], "--tls-cert", other_ca, "--tls-key", other_key, admin="127.0.0.2:0")
    ca, admin = certificate_path(secure), f"127.0.0.1:{secure.admin_port}"
    equal(store_reached(world, "--admin", f"https://{admin}", "--ca", ca, env=keys_of(secure)), "secure", "HTTPS")
    equal(store_reached(world, "--admin", f"127.0.0.1:{plain.admin_port}", "--ca", ca, env=keys_of(plain)), "plain", "--ca with HTTP")
    profile = Path(world.base, "released-profile")
    profile.touch(0o600)
    profile.write_text(f"access_key = {plain.access}\nsecret_key = {plain.secret}\nadmin = 127.0.0.1:{plain.admin_port}\n")
    equal(store_reached(world, "--profile", profile, "--ca", ca), "plain", "--ca with a profile's HTTP address")
    refused(world, f"try --endpoint https://127.0.0.1:{secure.port}\n", "ls", "--endpoint", f"127.0.0.1:{secure.port}", "--ca", ca,
            env=keys_of(secure))
    for up, options, words in (
        (secure, [admin], f"serves HTTPS, not plain HTTP: try --admin https://{admin} --ca FILE"),
        (secure, [admin, "--ca", ca], f"serves HTTPS, not plain HTTP: try --admin https://{admin}\n"),
        (secure, [f"https://{admin}"], "is from an unknown CA"),
        (secure, [f"https://{admin}", "--ca", other_ca], "was not issued by the CA"),
        (secure, [f"https://{admin}", "--ca", other_key], "holds no PEM certificate"),
        (secure, [f"https://127.0.0.1:{secure.port}", "--ca", ca], "is the S3 port"),
        (misnamed, [f"https://127.0.0.2:{misnamed.admin_port}", "--ca", other_ca], "use a host name that it lists"),
        (plain, [f"https://127.0.0.1:{plain.admin_port}"], f"try --admin http://127.0.0.1:{plain.admin_port}"),
        (plain, [f"127.0.0.1:{plain.port}"], f"is the S3 port, not the admin port: try --admin http://127.0.0.1:{plain.port + 1}"),
    ):
        refused(world, words, "status", "--admin", *options, env=keys_of(up))


@contextlib.contextmanager
def pebble(world):
    """Runs the ACME server on loopback, saves its root as root.pem, and yields a lego command that uses it."""
    cert, key = certificate(world, "pebble")
    port, management, challenge = free_ports(3)
    config = Path(world.base, "pebble.json")
    config.write_text(json.dumps({"pebble": {"listenAddress": f"127.0.0.1:{port}", "managementListenAddress": f"127.0.0.1:{management}",
                                             "certificate": cert, "privateKey": key, "httpPort": challenge}}))
    env = {"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}
    with subprocess.Popen(["pebble", "-config", config], env=env, stdout=subprocess.DEVNULL) as process:
        try:
            fetch = f"curl -sf --cacert {cert} https://127.0.0.1"
            until("pebble listens", lambda: shell(world, f"{fetch}:{management}/roots/0 -o root.pem && {fetch}:{port}/dir || true"))
            yield f"LEGO_CA_CERTIFICATES={cert} lego --server https://127.0.0.1:{port}/dir --http.port localhost:{challenge} "
        finally:
            process.kill()


def acme_renewal(world):
    if not (shutil.which("pebble") and shutil.which("lego")):
        raise Skip("pebble and lego are not installed")
    mock_systemctl = Path(world.base, "systemctl")
    mock_systemctl.write_text("#!/bin/sh\n")
    mock_systemctl.chmod(0o755)
    root = os.path.join(world.base, "root.pem")
    with pebble(world) as lego:
        hook, issue, renew = (text.replace("/etc/cairn", world.base).replace("-g cairn", f"-g {os.getgid()}").replace("lego ", lego)
                              .replace("s3.example.org", "localhost") for text in blocks("docs/reference/secure.md"))
        shell(world, hook + issue)
        up = world.up(world.dirs(1), "--tls-cert", "tls/cert.pem", "--tls-key", "tls/key.pem")
        mock_systemctl.write_text(f"#!/bin/sh\nkill -HUP {up.process.pid}\n")
        first = served_serial(up.port, root)
        shell(world, renew.replace("--days 30", "--days 9999 --no-random-sleep"))
    until("the certificate is reloaded", lambda: "tls_reloaded" in up.log)
    true(first not in (served_serial(up.port, root), served_serial(up.admin_port, root)), "the old certificate is still served")


if __name__ == "__main__":
    run_cases("tls_setup", {case.__name__: case for case in (self_signed, wrong_files_are_named, wrong_addresses_are_named, acme_renewal,
                                                             versions_and_ciphers)})
