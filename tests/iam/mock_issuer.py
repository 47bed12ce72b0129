"""A MOCK of an OpenID Connect issuer on the loopback, which can also misbehave. Tokens are signed by PyJWT. Keycloak: real_providers.py."""
import base64
import hashlib
import http.server
import json
import ssl
import threading
import time
import urllib.parse

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa

CLIENT = "cairn"
RSA = rsa.generate_private_key(65537, 2048)


def text_of(raw):
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def jwk_of(kid, key, **more):
    public = key.public_key()
    if isinstance(public, rsa.RSAPublicKey):
        return {**json.loads(jwt.algorithms.RSAAlgorithm.to_jwk(public)), "kid": kid, **more}
    if isinstance(public, ec.EllipticCurvePublicKey):
        numbers, size = public.public_numbers(), (public.key_size + 7) // 8
        return {"kty": "EC", "kid": kid, "crv": f"P-{public.key_size}", "x": text_of(numbers.x.to_bytes(size, "big")),
                "y": text_of(numbers.y.to_bytes(size, "big")), **more}
    return {**json.loads(jwt.algorithms.OKPAlgorithm.to_jwk(public)), "kid": kid, **more}


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def say(self, body, status=200, **headers):
        raw = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for name, value in {"Content-Length": len(raw), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(raw)

    def do_GET(self):
        issuer, (path, _, query) = self.server, self.path.partition("?")
        issuer.asked.append(path)
        if issuer.misbehave:
            return issuer.misbehave(self)
        if issuer.bearer and self.headers["Authorization"] != "Bearer " + issuer.bearer:
            return self.say({}, 401)
        if path == "/keys":
            return self.say(issuer.key_set())
        if path == "/authorize":
            issuer.wish = dict(urllib.parse.parse_qsl(query))
            return self.say(b"", 302, Location=f"{issuer.wish['redirect_uri']}?code=a%2Bcode&state={issuer.wish['state']}")
        return self.say({"issuer": issuer.url, "jwks_uri": issuer.url + "/keys", "authorization_endpoint": issuer.url + "/authorize",
                         "token_endpoint": issuer.url + "/token", "device_authorization_endpoint": issuer.url + "/device",
                         "token_endpoint_auth_methods_supported": issuer.client_methods})

    def do_POST(self):
        issuer, form = self.server, dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        issuer.asked.append(self.path)
        if self.path == "/device":
            issuer.wish = form
            return self.say({"device_code": "device", "user_code": "ABCD", "verification_uri": issuer.url + "/enter", "interval": 1})
        if text_of(hashlib.sha256(form["code_verifier"].encode()).digest()) != issuer.wish["code_challenge"]:
            return self.say({"error": "invalid_grant"}, 400)
        if form.get("device_code") == "device" and issuer.asked[-2] == "/device":
            return self.say({"error": "authorization_pending"}, 400)
        is_right = form.get("device_code") == "device" or (form["code"], form["redirect_uri"]) == ("a+code", issuer.wish["redirect_uri"])
        client, secret = self.client_of(form)
        if secret != issuer.client_secret:
            return self.say({"error": "invalid_client"}, 401)
        token = issuer.token(**{"aud": client, "nonce": issuer.wish.get("nonce"), **issuer.more_claims})
        return self.say({"id_token": token} if is_right else {"error": "invalid_grant"})

    def client_of(self, form):
        if "client_secret_basic" not in self.server.client_methods or not self.headers["Authorization"]:
            return form["client_id"], form.get("client_secret")
        return map(urllib.parse.unquote_plus, base64.b64decode(self.headers["Authorization"].removeprefix("Basic ")).decode().split(":"))


class MockIssuer(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*tls)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.name = f"127.0.0.1:{self.server_port}"
        self.url = f"{'https' if tls else 'http'}://{self.name}"
        self.keys = {"rsa": RSA, "p256": ec.generate_private_key(ec.SECP256R1()), "p384": ec.generate_private_key(ec.SECP384R1()),
                     "p521": ec.generate_private_key(ec.SECP521R1()), "ed25519": ed25519.Ed25519PrivateKey.generate(),
                     "ed448": ed448.Ed448PrivateKey.generate()}
        self.asked, self.misbehave, self.bearer, self.wish, self.connections = [], None, None, {}, 0
        self.client_secret, self.client_methods, self.more_claims = None, ["client_secret_basic"], {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def get_request(self):
        self.connections += 1
        return super().get_request()

    def handle_error(self, *_):
        """Clients hang up on it."""

    def key_set(self):
        return {"keys": [jwk_of(kid, key) for kid, key in self.keys.items()]}

    def claims(self, **more):
        claims = {"iss": self.url, "sub": "ann", "aud": CLIENT, "iat": int(time.time()), "exp": int(time.time()) + 3600, **more}
        return {name: value for name, value in claims.items() if value is not None}

    def token(self, alg="ES256", kid="p256", key=None, header=None, **claims):
        return jwt.encode(self.claims(**claims), key or self.keys[kid], alg, {"kid": kid, **(header or {})})
