"""What `cairn support dashboards` writes, and Debian's Prometheus with it, in which hours are seconds."""
import datetime
import glob
import json
import os
import re
import subprocess
import urllib.error
import urllib.parse
import urllib.request

from tests.harness import debian
from tests.harness.ports import free_ports
from tests.harness.server_world import equal, true
from tests.harness.waiting import until

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
WAIT_S = 180
SCRAPE_S = 2
WINDOWS = {"[2m]": "[10s]", "[5m]": "[12s]", "[15m]": "[20s]", "[6h]": "[60s]", "[1d]": "[20s]", "offset 30m": "offset 20s",
           "offset 15m": "offset 90s"}  # the last: seven restarts must fit
FOR = {"1m": "4s", "2m": "6s", "5m": "8s", "15m": "10s", "1h": "10s"}
# Thresholds that are times. Days until full shrink as their window does.
TIMES = {"deriv6h < 14": "deriv6h < 14 / 360", "48 * 3600": "40", "24 * 3600": "20", ") > 3600": ") > 20", ") > 900": ") > 30"}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def program(name):
    """Unpacked, not installed: the package would start a service."""
    return os.path.join(debian.folders("prometheus", ["usr/bin/prometheus", "usr/bin/promtool"]), "usr", "bin", name)


def written(world):
    folder = os.path.join(world.base, "monitoring")
    done = world.cairn("support", "dashboards", "--output", folder)
    equal(done.returncode, 0, f"cairn support dashboards: {done.stderr}")
    return folder


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def dashboards(folder):
    return {os.path.basename(path)[len("cairn-"):-len(".json")]: json.loads(read(path)) for path in sorted(glob.glob(f"{folder}/*.json"))}


def alert_names(folder):
    return re.findall(r"- alert: (\w+)", read(folder, "cairn-rules.yml"))


def filled(query, store="main", account="ann"):
    """As Grafana fills in its variables."""
    return query.replace("$store", store).replace("$account", account).replace("$__rate_interval", "30s")


def shortened(rules):
    rules = re.sub(r"\[\d+[mhd]\]|offset \w+", lambda found: WINDOWS[found[0]], rules)
    rules = re.sub(r"for: (\w+)", lambda found: "for: " + FOR[found[1]], rules)
    for long, short in TIMES.items():
        true(long in rules, f"no rule has {long!r}")
        rules = rules.replace(long, short)
    return rules


class Prometheus:
    """By the example's configuration, with these addresses by the name of their store. `with` ends it.

    machines: those of the addresses that run `cairn server --cluster`.
    """

    def __init__(self, world, more="", machines=(), **stores):
        self.folder = written(world)
        write(f"{self.folder}/cairn-rules.yml", shortened(read(self.folder, "cairn-rules.yml")))
        head, _, target = read(self.folder, "cairn-prometheus.example.yml").replace("15s", f"{SCRAPE_S}s").partition("      - targets:")
        targets = ["      - targets:" + target.replace('["127.0.0.1:9001"]', json.dumps(addresses)).replace("cairn: main", f"cairn: {name}")
                   .replace("targets: []", f"targets: {json.dumps([each for each in addresses if each in machines])}")
                   for name, addresses in stores.items()]
        write(f"{self.folder}/prometheus.yml", head + "".join(targets) + more)
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        with open(f"{self.folder}/log", "wb") as log:
            self.process = subprocess.Popen([program("prometheus"), f"--config.file={self.folder}/prometheus.yml",
                                             f"--storage.tsdb.path={self.folder}/data", f"--web.listen-address={self.address}"],
                                            stdout=log, stderr=log)
        self.target_count = sum(map(len, stores.values())) + len(machines)

    def __enter__(self):
        try:
            until(lambda: f"Prometheus scrapes: {read(self.folder, 'log')[-500:]}", self.scrapes)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def scrapes(self):
        try:
            return len(self.query("up == 1")) >= self.target_count
        except OSError:  # it does not listen yet, or is not ready
            return False

    def ask(self, path, **parameters):
        try:
            with OPENER.open(f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}", timeout=30) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            true(error.code == 503, f"{parameters}: {error.read().decode()}")
            raise

    def query(self, query):
        """[(labels, value)]"""
        return [(row["metric"], float(row["value"][1])) for row in self.ask("query", query=query)["result"]]

    def panel(self, dashboard, title, **variables):
        """The values of its first query."""
        found = next(panel for panel in dashboards(self.folder)[dashboard]["panels"] if panel["title"] == title)
        return [value for _, value in self.query(filled(found["targets"][0]["expr"], **variables))]

    def notice(self, store="main"):
        """What the line above a dashboard says."""
        texts = dashboards(self.folder)["overview"]["panels"][0]["fieldConfig"]["defaults"]["mappings"][0]["options"]
        [value] = self.panel("overview", "", store=store)
        return texts[str(int(value))]["text"]

    def firing(self, name):
        return [alert for alert in self.ask("alerts")["alerts"] if alert["state"] == "firing" and alert["labels"]["alertname"] == name]

    def ever_fired(self):
        return {labels["alertname"] for labels, _ in self.query('count_over_time(ALERTS{alertstate="firing"}[1h])')}

    def silent(self, *names):
        """So far, which includes an evaluation that began after this call; and every rule is evaluated without an error."""
        now = datetime.datetime.now(datetime.UTC)
        until("every group of rules is evaluated",
              lambda: all(datetime.datetime.fromisoformat(group["lastEvaluation"]) > now for group in self.ask("rules")["groups"]))
        equal(self.ever_fired() & set(names) if names else self.ever_fired(), set(), "alerts that have fired")
        equal([(rule["name"], rule["lastError"]) for group in self.ask("rules")["groups"] for rule in group["rules"] if rule.get("lastError")],
              [], "rules that fail")

    def fires(self, name, meanwhile=lambda: None):
        """Waits for it; returns its summaries."""
        def ask():
            meanwhile()
            return self.firing(name)
        summaries = sorted(alert["annotations"]["summary"] for alert in
                           until(lambda: f"{name} fires; there are {self.ask('alerts')['alerts']}", ask, WAIT_S, pause_seconds=0.5))
        true(not re.search("<no value>|error expanding|NaN|%!", " ".join(summaries)), f"summary of {name}: {summaries}")
        print(f"   {name}: {summaries[0]}", flush=True)
        return summaries

    def ends(self, *names):
        for name in names:
            until(f"{name} ends", lambda name=name: not self.firing(name), WAIT_S)
