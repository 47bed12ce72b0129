"""A server that speaks https, with a certificate of its own: what customers' keys (SSE-C) need."""
import os
import ssl
import subprocess

from tests.harness.s3http import S3
from tests.harness.server import Server
from tests.harness.store_client import port_of


class TlsS3(S3):
    context = None

    def connect(self):
        self.sock = self.context.wrap_socket(super().connect(), server_hostname=self.host)
        return self.sock


class TlsServer(Server):
    scheme = "https"

    def __init__(self, args=(), wrap=(), env=None, disks=6, names="IP:127.0.0.1"):
        super().__init__(disks=disks, args=args, wrap=wrap, env=env)
        self.cert, key = os.path.join(self.base, "cert.pem"), os.path.join(self.base, "key.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", key,
                        "-out", self.cert, "-days", "2", "-subj", "/CN=tests", "-addext", "subjectAltName=" + names],
                       capture_output=True, check=True)
        self.args += ["--tls-cert", self.cert, "--tls-key", key]
        self.context = ssl.create_default_context(cafile=self.cert)

    def client_at(self, address, access=None, secret=None, timeout=60):
        s3 = TlsS3(self.host, port_of(address), access or self.access, secret or self.secret, timeout=timeout)
        s3.context = self.context
        return s3

    def client_environment(self):
        """SSL_CERT_FILE is Go's and OpenSSL's. AWS_CA_BUNDLE is left to those who need it: Debian's rclone fails with it."""
        env = {name: value for name, value in super().client_environment().items() if not name.endswith("_CA_BUNDLE")}
        return dict(env, SSL_CERT_FILE=self.cert)

    def admin_words(self):
        return ["--admin", f"https://127.0.0.1:{self.admin_port}", "--ca", self.cert]
