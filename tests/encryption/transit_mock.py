"""A mock key service. Its server needs a dictionary `held`."""
import base64
import http.server
import json
import os


class TransitMock(http.server.BaseHTTPRequestHandler):
    """A mock of the two calls of Vault's Transit engine; the client itself meets the real one in the suite of the key services."""

    def do_POST(self):
        asked = json.loads(self.rfile.read(int(self.headers["content-length"])))
        _, _, _, verb, name = self.path.split("/")
        held, status, answer = self.server.held, 403, {"errors": ["permission denied"]}
        if verb == "encrypt":
            cipher = "vault:v1:" + base64.b64encode(os.urandom(60)).decode()
            held[name, cipher] = asked["plaintext"]
            status, answer = 200, {"data": {"ciphertext": cipher}}
        elif name != "write-only":
            plain = held.get((name, asked.get("ciphertext")))
            status, answer = (200, {"data": {"plaintext": plain}}) if plain else (400, {"errors": ["invalid ciphertext"]})
        self.answer(status, answer)

    def do_GET(self):
        self.answer(200, {"data": {"ttl": 0, "renewable": False}})

    def answer(self, status, answer):
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
