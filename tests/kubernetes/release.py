"""A release of the chart called cairn, in a namespace of its own that enforces the restricted standard of pods."""
import base64
import json
import os

import yaml

from tests.harness.s3http import S3
from tests.harness.server_world import ROOT
from tests.harness.waiting import until

CHART = os.path.join(ROOT, "deploy", "helm", "cairn")
WAIT_S = 900


class Release:
    def __init__(self, plane, namespace, values_file=None):
        self.plane, self.namespace = plane, namespace
        self.files = ["--values", values_file] if values_file else []
        self.values = {}  # as --set-json takes them; they add up, as in a file that is edited
        plane.apply({"apiVersion": "v1", "kind": "Namespace",
                     "metadata": {"name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})

    def kubectl(self, *arguments, **more):
        return self.plane.kubectl("--namespace", self.namespace, *arguments, **more)

    def get(self, *arguments):
        return self.plane.get("--namespace", self.namespace, *arguments)

    def helm(self, verb, *arguments):
        return self.plane.helm(verb, "cairn", *arguments, "--namespace", self.namespace, "--wait", f"--timeout={WAIT_S}s",
                               timeout=3 * WAIT_S)

    def deploy(self, verb, values):
        """install or upgrade; values that are refused are forgotten."""
        wanted = self.values | values
        said = self.helm(verb, CHART, *self.files, *(f"--set-json={key}={json.dumps(value)}" for key, value in wanted.items()))
        self.values = wanted
        return said

    def sync(self, values):
        """A MOCK of Argo CD, as its manual describes it: it only renders the chart, and runs the hooks of install and upgrade alike."""
        self.values |= values
        text = self.plane.helm("template", "cairn", CHART, "--namespace", self.namespace,
                               *(f"--set-json={key}={json.dumps(value)}" for key, value in self.values.items()))
        objects = [each for each in yaml.safe_load_all(text) if each]
        self._run_hooks(objects, "pre")
        self.kubectl("apply", "--filename=-", stdin=yaml.safe_dump_all(each for each in objects if not hooks_of(each)))
        self.wait_ready()
        self._run_hooks(objects, "post")

    def _run_hooks(self, objects, phase):
        jobs = [each for each in objects if hooks_of(each) & {f"{phase}-install", f"{phase}-upgrade"}]
        for job in sorted(jobs, key=lambda each: int(each["metadata"]["annotations"]["helm.sh/hook-weight"])):
            name = job["metadata"]["name"]
            self.kubectl("delete", "job", name, "--ignore-not-found")
            self.kubectl("apply", "--filename=-", stdin=json.dumps(job))
            until(f"{name} ends", lambda name=name: self.get("job", name)["status"].keys() & {"succeeded", "failed"}, WAIT_S)
            assert "succeeded" in self.get("job", name)["status"], self.kubectl("logs", f"job/{name}", "--all-containers")

    def refusal(self, values):
        try:
            self.deploy("upgrade", values)
        except AssertionError as error:
            return str(error)
        raise AssertionError(f"{values} was taken")

    def cairn(self, *arguments, pod="cairn-voter-0"):
        return json.loads(self.kubectl("exec", pod, "--", "cairn", *arguments, "--json", timeout=WAIT_S))

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.get("secret", name)["data"].items()}

    def address(self):
        return self.get("service", "cairn")["spec"]["clusterIP"]

    def connector(self, secret="cairn-root", kind=S3):
        keys, address = self.secret(secret), self.address()
        access, secret = (keys["accessKey"], keys["secretKey"]) if "accessKey" in keys else (
            keys["AWS_ACCESS_KEY_ID"], keys["AWS_SECRET_ACCESS_KEY"])
        return lambda timeout=60: kind(address, 9000, access, secret, timeout=timeout)

    def pods(self, component="voter,storage,gateway,server,machine"):
        return {pod["metadata"]["name"]: pod
                for pod in self.get("pods", "--selector", f"app.kubernetes.io/component in ({component})")["items"]}

    def uids(self, *component):
        return {name: pod["metadata"]["uid"] for name, pod in self.pods(*component).items()}

    def wait_ready(self):
        def all_are():
            wanted = sum(each["spec"]["replicas"] for each in self.get("statefulsets")["items"])
            return [is_ready(pod) for pod in self.pods().values()] == [True] * wanted
        until("all pods are ready", all_are, WAIT_S)

    def story(self):
        """For somebody who has to find out what went wrong."""
        lines = [self.kubectl("get", "pods", "--output=wide")]
        for pod in self.get("pods")["items"]:
            if not is_ready(pod):
                lines.append(self.kubectl("logs", pod["metadata"]["name"], "--all-containers", "--prefix", "--tail=6", "--ignore-errors",
                                          status=None))
        return "".join(lines)


def hooks_of(manifest):
    return set((manifest["metadata"].get("annotations") or {}).get("helm.sh/hook", "").split(",")) - {""}


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        each["type"] == "Ready" and each["status"] == "True" for each in pod["status"].get("conditions", ()))
