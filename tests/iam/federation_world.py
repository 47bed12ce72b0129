"""What the tests of identity providers share: calls without a signature, certificates, a real slapd."""
import datetime
import glob
import http.client
import ipaddress
import os
import re
import socket
import subprocess
import urllib.parse

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from tests.harness import debian
from tests.harness.any_store import any_store
from tests.harness.ports import free_ports
from tests.harness.waiting import until
from tests.iam.iam_world import Caller, allow, outcome, policy, root_of, verb

BASE = "dc=example,dc=org"
PEOPLE, GROUPS, SERVICE = f"ou=people,{BASE}", f"ou=groups,{BASE}", f"cn=service,{BASE}"
SERVICE_PASSWORD = "the service's secret"
KEYS = ("ann/a", "bob/a")


def written(world, name, text):
    path = os.path.join(world.base, name)
    with open(path, "w", encoding="utf-8") as f:
        f.write(text)
    return path


def policy_make(up, name, *statements):
    verb(up, "policy", "put", name, written(up.world, name + ".json", policy(*statements)))


def lake(world):
    """A server with the objects KEYS, and the policies `anns` and `bobs` that let read one each."""
    up = any_store(world)
    root = root_of(up)
    root.s3.create_bucket(Bucket="lake")
    for key in KEYS:
        root.s3.put_object(Bucket="lake", Key=key, Body=b"x")
        policy_make(up, key[:3] + "s", allow("s3:GetObject", f"arn:aws:s3:::lake/{key}"))
    return up, root


def sts(port, action, context=None, in_query=False, **params):
    """The elements of the answer, by their names."""
    form = urllib.parse.urlencode({"Action": action, "Version": "2011-06-15", **params})
    connection = (http.client.HTTPSConnection("127.0.0.1", port, timeout=120, context=context) if context
                  else http.client.HTTPConnection("127.0.0.1", port, timeout=120))
    connection.request("POST", "/?" + form if in_query else "/", "" if in_query else form,
                       {"Content-Type": "application/x-www-form-urlencoded"})
    text = connection.getresponse().read().decode()
    connection.close()
    return {"Code": "ok", **dict(re.findall(r"<(\w+)>([^<]*)</", text))}


def web(up, token, **params):
    return sts(up.port, "AssumeRoleWithWebIdentity", WebIdentityToken=token, **params)


def ldap(up, name, password, **params):
    return sts(up.port, "AssumeRoleWithLDAPIdentity", LDAPUsername=name, LDAPPassword=password, **params)


def readable(up, keys):
    """Whose objects these keys read."""
    assert "AccessKeyId" in keys, f"no keys: {keys}"
    s3 = Caller(up.port, keys).s3
    return [key[:3] for key in KEYS if outcome(s3.get_object, Bucket="lake", Key=key) == "ok"]


class Certificate:
    """Without `by` it is an authority."""

    def __init__(self, world, name, by=None, usage=x509.ExtendedKeyUsageOID.SERVER_AUTH, minutes=600, signs=False):
        now = datetime.datetime.now(datetime.UTC).replace(microsecond=0, tzinfo=None)
        self.key, self.end = ec.generate_private_key(ec.SECP256R1()), now + datetime.timedelta(minutes=minutes)
        self.name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        made = x509.CertificateBuilder((by or self).name, self.name, self.key.public_key(), x509.random_serial_number(),
                                       now - datetime.timedelta(days=1), self.end)
        made = made.add_extension(x509.BasicConstraints(signs or not by, None), True)
        # Python 3.13 verifies strictly, and wants the next three.
        made = made.add_extension(x509.SubjectKeyIdentifier.from_public_key(self.key.public_key()), False)
        made = made.add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key((by or self).key.public_key()), False)
        if signs or not by:
            made = made.add_extension(x509.KeyUsage(True, False, False, False, False, key_cert_sign=True, crl_sign=True,
                                                    encipher_only=False, decipher_only=False), True)
        if by and usage and not signs:
            made = made.add_extension(x509.ExtendedKeyUsage([usage]), False)
            made = made.add_extension(x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]), False)
        pem = made.sign((by or self).key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
        self.chain = pem + by.chain if by else ""
        self.file = written(world, f"{id(self)}.pem", self.chain or pem)
        self.key_file = written(world, f"{id(self)}.key", self.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode())


class Slapd:
    """OpenLDAP's server, out of Debian's package. ann is in analysts, that in staff, that in all, that in analysts again; bob is in none."""

    def __init__(self, world, more_entries=()):
        self.more_entries, self.log_path = more_entries, os.path.join(world.base, "slapd.log")
        self.home = debian.folders("slapd", ["usr/sbin", "usr/lib", "etc/ldap/schema"])
        self.world, self.authority = world, Certificate(world, "authority of the directory")
        self.port, self.tls_port = free_ports(2)
        self.url, self.tls_url = f"ldap://127.0.0.1:{self.port}", f"ldaps://127.0.0.1:{self.tls_port}"
        self.settings = [f"user-base={PEOPLE}", f"group-base={GROUPS}", f"bind-dn={SERVICE}", f"bind-password={SERVICE_PASSWORD}",
                         f"ca-file={self.authority.file}"]

    def __enter__(self):
        own = Certificate(self.world, "directory", self.authority)
        config = written(self.world, "slapd.conf", "\n".join([
            *(f"include {self.home}/etc/ldap/schema/{name}.schema" for name in ("core", "cosine", "nis", "inetorgperson")),
            f"modulepath {self.home}/usr/lib/ldap", "moduleload back_mdb", f"TLSCertificateFile {own.file}",
            f"TLSCertificateKeyFile {own.key_file}", "allow bind_anon_dn",  # as Active Directory: an empty password binds
            "database mdb", "dbnosync", f'suffix "{BASE}"', f"directory {self.world.dir('slapd')}",
            f'access to * by dn.exact="{SERVICE}" read by anonymous auth', ""]))
        entries = [f"dn: {BASE}\nobjectClass: domain\ndc: example", f"dn: {PEOPLE}\nobjectClass: organizationalUnit\nou: people",
                   f"dn: {GROUPS}\nobjectClass: organizationalUnit\nou: groups",
                   f"dn: {SERVICE}\nobjectClass: person\ncn: service\nsn: service\nuserPassword: {SERVICE_PASSWORD}"]
        entries += [f"dn: cn={cn},{PEOPLE}\nobjectClass: inetOrgPerson\nuid: {uid}\nsn: {uid}\nuserPassword: password of {uid}"
                    for cn, uid in (("Ann (data)\\, A", "ann"), ("Bob", "bob"), ("Twin 1", "twin"), ("Twin 2", "twin"))]
        entries += [f"dn: cn={group},{GROUPS}\nobjectClass: groupOfNames\n" + "\n".join(f"member: {member}" for member in members)
                    for group, members in (("Analysts", [f"cn=Ann (data)\\, A,{PEOPLE}", f"cn=All,{GROUPS}"]),
                                           ("Staff", [f"cn=Analysts,{GROUPS}"]), ("All", [f"cn=Staff,{GROUPS}"]))]
        entries += self.more_entries
        program = self.home + "/usr/sbin/slapd"
        env = {**os.environ, "LD_LIBRARY_PATH": ":".join(glob.glob(self.home + "/usr/lib/*-linux-*"))}
        subprocess.run([program, "-T", "add", "-f", config], input="\n\n".join(entries) + "\n", text=True, check=True, timeout=120, env=env)
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen([program, "-d", "stats", "-f", config, "-h", f"{self.url} {self.tls_url}"], env=env, stderr=log)
        until("slapd listens", self.listens)
        return self

    def logged(self, text):
        """How often its log has this text. It logs a request before it answers."""
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read().count(text)

    def listens(self):
        assert self.process.poll() is None, "slapd has ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.tls_port)) == 0

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
