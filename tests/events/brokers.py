"""Real brokers and servers, each in a folder and on ports of its own, with the words that make it a target, and read by its own client.

Made: set up, and not running. start(): it answers. messages(): all that it holds, in its order. others(): further targets that
must work; refusals(): those that must fail, and why. limit(size), before start(): it refuses larger messages.
"""
import base64
import glob
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys

from tests.harness import gomod
from tests.harness.counter import equal
from tests.harness.ports import free_port
from tests.harness.process import need
from tests.harness.waiting import until

KAFKA = "4.4.0"
PASSWORD = "a password, of the tests"


def run(*words, status=0, **more):
    done = subprocess.run(words, capture_output=True, text=True, timeout=900, check=False, **more)
    if status is not None:
        equal(done.returncode, status, f"{words[0]}: {done.stdout[-500:]}{done.stderr[-1500:]}")
    return done.stdout


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Broker:
    wrap = ()

    def __init__(self, base):
        self.folder, self.port, self.process = os.path.join(base, type(self).__name__.lower()), free_port(), None
        os.makedirs(self.folder)
        os.chmod(self.folder, 0o777)
        self.cert, self.key, self.other = (self.path(name) for name in ("cert.pem", "key.pem", "other.pem"))
        for cert, key in ((self.other, self.path("other-key.pem")), (self.cert, self.key)):
            run(need("openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=localhost", "-addext",
                "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", key, "-out", cert)
            os.chmod(key, 0o644)
        self.prepare()

    def path(self, name):
        return os.path.join(self.folder, name)

    def write(self, name, text):
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        return self.path(name)

    def append(self, name, line):
        with open(self.path(name), "a", encoding="utf-8") as file:
            file.write(f"\n{line}\n")

    def spawn(self, *words, env=None):
        with open(self.path("log"), "ab") as log:
            self.process = subprocess.Popen([*self.wrap, *words], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.folder,
                                            start_new_session=True, env=dict(os.environ, **(env or {})))
        until(f"{words[0]} listens", lambda: self.process.poll() is not None or listens(self.port))
        with open(self.path("log"), encoding="utf-8", errors="replace") as log:
            equal(self.process.poll(), None, f"{words[0]} has ended: {log.read()[-1500:]}")

    def stop(self):
        if self.process is not None:
            os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait(120)
            until("it has ended", lambda: not listens(self.port))
            self.process = None

    def but(self, **changed):
        """The words, with other settings."""
        changed = {name.replace("_", "-"): value for name, value in changed.items()}
        kept = [word for word in self.words if word.partition("=")[0] not in changed]
        return kept + [f"{name}={value}" for name, value in changed.items()]


class Kafka(Broker):
    def limit(self, size):
        self.append("server.properties", f"message.max.bytes={size}")

    def prepare(self):
        self.plain, self.jars, controller = free_port(), os.path.join(gomod.CACHE, f"kafka-{KAFKA}"), free_port()
        if not os.path.isdir(self.jars):
            artifacts = (("org.apache.kafka", "kafka_2.13", KAFKA), ("org.slf4j", "slf4j-simple", "1.7.36"))
            self.write("pom.xml", "<project><modelVersion>4.0.0</modelVersion><groupId>tests</groupId><artifactId>kafka</artifactId>"
                       "<version>1</version><dependencies>" + "".join(
                           f"<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId><version>{version}</version></dependency>"
                           for group, name, version in artifacts) + "</dependencies></project>")
            run(need("mvn"), "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=jars", cwd=self.folder)
            os.makedirs(gomod.CACHE, exist_ok=True)
            shutil.move(self.path("jars"), self.jars)
        run("openssl", "pkcs12", "-export", "-in", self.cert, "-inkey", self.key, "-out", self.path("keys.p12"), "-passout", "pass:tests")
        self.config = self.write("server.properties", f"""
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
controller.listener.names=CONTROLLER
listeners=SASL_SSL://127.0.0.1:{self.port},PLAINTEXT://127.0.0.1:{self.plain},CONTROLLER://127.0.0.1:{controller}
listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs={self.path("data")}
num.partitions=4
offsets.topic.replication.factor=1
ssl.keystore.location={self.path("keys.p12")}
ssl.keystore.password=tests
ssl.keystore.type=PKCS12
sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_cairn="{PASSWORD}";
""")
        self.java = [need("java"), "-Xmx512m", "-XX:TieredStopAtLevel=1", "-cp", self.jars + "/*"]
        run(*self.java, "kafka.tools.StorageTool", "format", "-t", "Q2Fpcm5UZXN0c0thZmthMQ", "-c", self.config, "--add-scram",
            "SCRAM-SHA-512=[name=cairn,password=scram-secret]")
        self.words = ["kafka", f"kafkas://127.0.0.1:{self.port}/events", "user=cairn", f"password={PASSWORD}", f"ca-file={self.cert}",
                      "timeout=5"]

    def start(self):
        self.spawn(*self.java, "kafka.Kafka", self.config)

    def records(self):
        lines = run(need("kcat"), "-b", f"127.0.0.1:{self.plain}", "-C", "-t", "events", "-e", "-q", "-f", "%k\t%s\n").splitlines()
        return [(key, json.loads(value)) for key, value in (line.split("\t") for line in lines)]

    def messages(self):
        messages = self.records()
        for key, message in messages:
            wanted = message["Records"][0]["s3"]["object"]["key"] if "Records" in message else "s3:TestEvent"
            equal(key.replace(" ", "+"), wanted, "a record's key")
        return [message for _, message in messages]

    def others(self):
        return [["kafka", f"kafka://127.0.0.1:{self.plain}/other"]]

    def refusals(self):
        return [(self.but(password="wrong"), "uthentication"), (self.but(ca_file=self.other), "certificate")]


class Nats(Broker):
    def limit(self, size):
        self.start()
        self.ask([("STREAM.UPDATE.EVENTS", {"name": "EVENTS", "subjects": ["cairn.events"], "storage": "file", "max_msg_size": size})])
        self.stop()

    def prepare(self):
        self.config = self.write("nats.conf", f"""listen: "127.0.0.1:{self.port}"
jetstream {{ store_dir: "{self.folder}" }}
authorization {{ user: cairn, password: "{PASSWORD}" }}
tls {{ cert_file: "{self.cert}", key_file: "{self.key}" }}""")
        self.words = ["nats", f"tls://localhost:{self.port}/cairn.events", "user=cairn", f"password={PASSWORD}", f"ca-file={self.cert}"]
        self.start()
        self.ask([("STREAM.CREATE.EVENTS", {"name": "EVENTS", "subjects": ["cairn.events"], "storage": "file"})])
        self.stop()

    def start(self):
        self.spawn(need("nats-server"), "-c", self.config)

    def ask(self, questions):
        """JetStream's own API, over the protocol's lines: Debian has no command for it."""
        with socket.create_connection(("127.0.0.1", self.port), 30) as plain:
            plain.recv(65536)
            trust = ssl.create_default_context(cafile=self.cert)
            with trust.wrap_socket(plain, server_hostname="localhost") as link, link.makefile("rb") as lines:
                link.sendall(f"CONNECT {json.dumps({'user': 'cairn', 'pass': PASSWORD, 'verbose': False})}\r\nSUB answers 1\r\n".encode())
                answers = []
                for subject, question in questions:
                    body = json.dumps(question)
                    link.sendall(f"PUB $JS.API.{subject} answers {len(body)}\r\n{body}\r\n".encode())
                    while not (line := lines.readline()).startswith(b"MSG"):
                        equal(line[:4] in (b"PING", b"INFO"), True, f"NATS says {line}")
                        link.sendall(b"PONG\r\n" * line.startswith(b"PING"))
                    answers.append(json.loads(lines.readline()))
                return answers

    def messages(self):
        count = self.ask([("STREAM.INFO.EVENTS", {})])[0]["state"]["last_seq"]
        return [json.loads(base64.b64decode(answer["message"]["data"]))
                for answer in self.ask([("STREAM.MSG.GET.EVENTS", {"seq": seq}) for seq in range(1, count + 1)])]

    def others(self):
        return []

    def refusals(self):
        return [(self.but(password="wrong"), "uthorization"), (self.but(ca_file=self.other), "SSL"),
                (["nats", f"tls://localhost:{self.port}/nobody", *self.words[2:]], "no JetStream stream"),
                # answered with JSON that is neither an error nor the acknowledgement of a stream
                (["nats", f"tls://localhost:{self.port}/$JS.API.INFO", *self.words[2:]], "no JetStream stream")]


class Amqp(Broker):
    def limit(self, size):
        self.append("rabbitmq.conf", f"max_message_size = {size}")

    def prepare(self):
        self.plain = free_port()
        self.env = {"HOME": self.folder, "RABBITMQ_NODENAME": f"cairn{self.port}@localhost", "RABBITMQ_DIST_PORT": str(free_port()),
                    "ERL_EPMD_PORT": str(free_port()), "ERL_EPMD_ADDRESS": "127.0.0.1", "RABBITMQ_MNESIA_BASE": self.path("data"),
                    "RABBITMQ_LOG_BASE": self.path("logs"), "RABBITMQ_ENABLED_PLUGINS_FILE": self.write("plugins", "[]."),
                    "RABBITMQ_CONFIG_FILE": self.write("rabbitmq.conf", f"""listeners.tcp.1 = 127.0.0.1:{self.plain}
listeners.ssl.1 = 127.0.0.1:{self.port}
ssl_options.certfile = {self.cert}
ssl_options.keyfile = {self.key}
distribution.listener.interface = 127.0.0.1
""")}
        self.words = ["amqp", f"amqps://localhost:{self.port}", "routing-key=events", f"ca-file={self.cert}"]
        self.start()
        run(need("amqp-declare-queue"), "--url", f"amqp://127.0.0.1:{self.plain}", "-d", "-q", "events")
        self.stop()

    def start(self):
        self.mapper = subprocess.Popen([need("epmd")], env=dict(os.environ, **self.env))
        self.spawn(need("/usr/lib/rabbitmq/bin/rabbitmq-server"), env=self.env)

    def stop(self):
        super().stop()
        self.mapper.terminate()
        self.mapper.wait()

    def messages(self):
        count = run("/usr/lib/rabbitmq/bin/rabbitmqctl", "-q", "list_queues", "messages", "--no-table-headers",
                    env=dict(os.environ, **self.env))
        text = run("amqp-consume", "--url", f"amqp://127.0.0.1:{self.plain}", "-q", "events", "-c", count.strip(), "-p", "100", "--",
                   "awk", "1")
        return [json.loads(line) for line in text.splitlines()]

    def others(self):
        return [["amqp", f"amqp://127.0.0.1:{self.plain}", "routing-key=events"]]

    def refusals(self):
        return [(self.but(password="wrong"), "ACCESS_REFUSED"), (self.but(ca_file=self.other), "SSL"),
                (self.but(routing_key="nobody"), "no queue is bound"), (self.but(exchange="none"), "NOT_FOUND")]


class Redis(Broker):
    def prepare(self):
        self.words = ["redis", f"redis://127.0.0.1:{self.port}/3", "stream=events", f"password={PASSWORD}"]

    def start(self):
        self.spawn(need("redis-server"), "--bind", "127.0.0.1", "--port", str(self.port), "--requirepass", PASSWORD, "--appendonly", "yes")

    def messages(self):
        rows = json.loads(run("redis-cli", "-p", str(self.port), "-n", "3", "--json", "XRANGE", "events", "-", "+",
                              env=dict(os.environ, REDISCLI_AUTH=PASSWORD)))
        return [json.loads(fields[fields.index("message") + 1]) for _, fields in rows]

    def others(self):
        return [self.but(user="default", stream="short", max_length="10")]

    def refusals(self):
        return [(self.but(password="wrong"), "WRONGPASS")]


class Postgresql(Broker):
    def limit(self, size):
        self.start()
        self.sql("CREATE TABLE cairn_events (position serial, id text UNIQUE, event text, bucket text, key text, "
                 f"message jsonb CHECK (length(message::text) <= {size}))")
        self.stop()

    def sql(self, statement):
        return run(self.programs + "/psql", "-h", "127.0.0.1", "-p", str(self.port), "-U", "cairn", "-Atc", statement, "postgres",
                   env=dict(os.environ, PGPASSWORD=PASSWORD))

    def prepare(self):
        self.programs = max(glob.glob("/usr/lib/postgresql/*/bin"), default="")
        self.wrap = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"] if os.geteuid() == 0 else []
        run(*self.wrap, need(self.programs + "/initdb"), "-D", self.path("data"), "-U", "cairn", "-A", "scram-sha-256", "-E", "UTF8", "--pwfile",
            self.write("password", PASSWORD), cwd=self.folder)
        run(*self.wrap, "install", "-m", "600", self.key, self.path("own-key.pem"), cwd=self.folder)
        self.words = ["postgresql", f"postgresql://localhost:{self.port}/postgres", "user=cairn", f"password={PASSWORD}",
                      f"ca-file={self.cert}"]

    def start(self):
        self.spawn(self.programs + "/postgres", "-D", self.path("data"), "-p", str(self.port), "-k", "", "-l", "-c",
                   f"ssl_cert_file={self.cert}",
                   "-c", f"ssl_key_file={self.path('own-key.pem')}")
        until("PostgreSQL is ready", lambda: "accepting" in run(self.programs + "/pg_isready", "-h", "127.0.0.1", "-p", str(self.port),
                                                                status=None))

    def stop(self):
        if self.process is not None:
            self.process.send_signal(signal.SIGINT)  # without waiting for clients
        super().stop()

    def messages(self):
        text = self.sql("SELECT message FROM cairn_events ORDER BY position")
        return [json.loads(line) for line in text.splitlines()]

    def others(self):
        return [self.but(table='public.Odd "name"; --'), self.but(sslmode="require", table="other")]

    def refusals(self):
        return [(self.but(password="wrong"), "password authentication failed"), (self.but(ca_file=self.other), "certificate"),
                (self.but(ca_file=self.other, sslmode="prefer"), "certificate"),
                (self.but(ca_file=self.path("missing.pem"), sslmode="require"), "certificate"),
                (self.but(table="nowhere.events"), "does not exist")]


class Mqtt(Broker):
    def limit(self, size):
        self.append("mosquitto.conf", f"message_size_limit {size}")

    def prepare(self):
        self.plain = free_port()
        run(need("mosquitto_passwd"), "-c", "-b", self.path("users"), "cairn", PASSWORD)
        os.chmod(self.path("users"), 0o644)
        self.config = self.write("mosquitto.conf", f"""persistence true
persistence_location {self.folder}/
max_queued_messages 0
password_file {self.path("users")}
acl_file {self.write("acl", "user cairn" + chr(10) + "topic readwrite cairn/#" + chr(10))}
listener {self.plain} 127.0.0.1
listener {self.port} 127.0.0.1
certfile {self.cert}
keyfile {self.key}
""")
        self.words = ["mqtt", f"mqtts://localhost:{self.port}/cairn/events", "user=cairn", f"password={PASSWORD}", f"ca-file={self.cert}"]
        self.start()
        run(*self.reader_words(), "-E", status=None)  # a session, for which the broker keeps what comes
        self.stop()

    def start(self):
        self.spawn(need("mosquitto"), "-c", self.config)

    def client_words(self):
        return ["-h", "127.0.0.1", "-p", str(self.plain), "-u", "cairn", "-P", PASSWORD, "-q", "1", "-t", "cairn/events"]

    def reader_words(self):
        return [need("mosquitto_sub"), *self.client_words(), "-c", "-i", "reader"]

    def messages(self):
        """The broker keeps the order, so everything has been read when a last message of our own arrives."""
        run(need("mosquitto_pub"), *self.client_words(), "-m", "end")
        messages = []
        with subprocess.Popen([*self.reader_words(), "-W", "900"], stdout=subprocess.PIPE, text=True) as reader:
            try:
                for line in reader.stdout:
                    if line == "end\n":
                        return messages
                    messages.append(json.loads(line))
            finally:
                reader.kill()
        raise AssertionError(f"mosquitto_sub has ended after {len(messages)} messages, before the last one")

    def others(self):
        return [["mqtt", f"mqtt://127.0.0.1:{self.plain}/cairn/other", *self.words[2:4]]]

    def refusals(self):
        return [(self.but(password="wrong"), "Not authorized"), (self.but(ca_file=self.other), "TLS"),
                (["mqtt", f"mqtts://localhost:{self.port}/forbidden", *self.words[2:]], "Not authorized")]


def lambda_emulator():
    return gomod.build("aws-lambda-rie", "github.com/aws/aws-lambda-runtime-interface-emulator/cmd/aws-lambda-rie", Lambda.VERSION)


class Lambda(Broker):
    """AWS's runtime interface emulator, with a function that keeps what it is called with."""
    VERSION = "v0.0.0-20261030222936-bef5c4ba774d"
    FUNCTION = """import http.client, os
api = http.client.HTTPConnection(os.environ["AWS_LAMBDA_RUNTIME_API"])
while True:
    api.request("GET", "/2018-06-01/runtime/invocation/next")
    call = api.getresponse()
    with open("events", "ab") as events:
        events.write(call.read() + b"\\n")
    api.request("POST", "/2018-06-01/runtime/invocation/" + call.headers["Lambda-Runtime-Aws-Request-Id"] + "/response", b"null")
    api.getresponse().read()
"""

    def prepare(self):
        self.program = lambda_emulator()
        self.words = ["lambda", f"http://127.0.0.1:{self.port}"]

    def start(self):
        self.spawn(self.program, "--runtime-interface-emulator-address", f"127.0.0.1:{self.port}", "--runtime-api-address",
                   f"127.0.0.1:{free_port()}", sys.executable, self.write("function.py", self.FUNCTION))

    def messages(self):
        with open(self.path("events"), encoding="utf-8") as file:
            return [json.loads(line) for line in file]

    def others(self):
        return []

    def refusals(self):
        return [(self.but(function="another"), "HTTP 404")]


BROKERS = (Kafka, Nats, Amqp, Redis, Postgresql, Mqtt, Lambda)
