"""Mocks for the tests of the HTTP client: a service, an S3 that behaves as AWS documents, and a proxy. All listen on 127.0.0.1."""
import dataclasses
import email.message
import http.server
import re
import select
import socket
import ssl
import threading
import time
import urllib.parse

from botocore.auth import S3SigV4Auth, SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

KEYS = ("mockkey", "mock-secret")


@dataclasses.dataclass
class Request:
    method: str
    target: str
    headers: email.message.Message
    body: bytes
    time: float
    connection: socket.socket

    def is_signed(self):
        """Judged by botocore's signer."""
        scope, names, signature = re.findall(r"=([^, ]+)", self.headers["Authorization"])
        _, _, region, service, _ = scope.split("/")
        again = AWSRequest(self.method, urllib.parse.urljoin(f"http://{self.headers['Host']}", self.target),
                           {name: self.headers[name] for name in names.split(";")}, self.body)
        again.context["timestamp"] = self.headers["X-Amz-Date"]
        signer = (S3SigV4Auth if service == "s3" else SigV4Auth)(Credentials(*KEYS), service, region)
        return signer.signature(signer.string_to_sign(again, signer.canonical_request(again)), again) == signature


class MockService:
    """`answer(request)` returns status, headers and body, or None after it has used the connection itself."""

    def __init__(self, answer=lambda _: (200, {}, b""), tls=None):
        self.answer = answer
        self.seen: list[Request] = []
        mock = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def serve(self):
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                request = Request(self.command, self.path, self.headers, body, time.monotonic(), self.connection)
                mock.seen.append(request)
                answered = mock.answer(request)
                if answered is None:
                    self.close_connection = True
                    return
                status, headers, body = answered
                self.send_response(status)
                for name, value in {**headers, "content-length": str(len(body))}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_PUT = do_POST = do_DELETE = do_PURGE = do_CONNECT = serve

            def log_message(self, *_):
                pass

        class Server(http.server.ThreadingHTTPServer):
            def handle_error(self, *_):
                pass  # the client hangs up on bad answers

        server = Server(("127.0.0.1", 0), Handler)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        self.port = server.server_port
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()


def tunnel_to(port):
    """The answers of a proxy whose tunnels all lead to this port, whatever it is asked for."""
    def answer(request):
        if request.method != "CONNECT":
            return 405, {}, b"only tunnels"
        near = request.connection
        with socket.create_connection(("127.0.0.1", port)) as far:
            near.sendall(b"HTTP/1.1 200 OK\r\n\r\n")
            while data := (source := select.select([near, far], [], [])[0][0]).recv(1 << 16):
                (far if source is near else near).sendall(data)
        return None
    return answer


def s3_answer(request):
    """An empty bucket with versioning, which takes everything and keeps nothing."""
    path, _, query = request.target.partition("?")
    body = ""
    if query.startswith("versioning"):
        body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    elif request.method == "GET":
        body = "<ListResult><IsTruncated>false</IsTruncated></ListResult>"
    elif query.startswith("uploads"):
        body = f"<Result><Key>{path.removeprefix('/bucket/')}</Key><UploadId>1</UploadId></Result>"
    elif request.method == "POST":
        body = "<Result><ETag>1</ETag></Result>"
    return 200, {"ETag": '"1"'}, body.encode()
