"""Runs the containers of the rendered Helm chart as local processes, with their own arguments, variables and volumes.

Every pod gets ports of its own on 127.0.0.1, and every volume a folder. A path is translated only if the container mounts it.
"""
import base64
import collections
import os
import re
import subprocess

import yaml

from tests.harness.ports import free_ports
from tests.kubernetes.control_plane import program
from tests.tenants.tenant_world import ROOT, equal


def render(values):
    """The objects by (kind, name)."""
    done = subprocess.run([program("helm"), "template", "cairn", os.path.join(ROOT, "deploy", "helm", "cairn"), "--set", values],
                          capture_output=True, text=True, timeout=300, check=False)
    equal(done.returncode, 0, done.stderr)
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(done.stdout) if each}


class LocalRelease:
    def __init__(self, world, values, secrets):
        self.world, self.objects, self.secrets = world, render(values), dict(secrets)
        self.ports = collections.defaultdict(lambda: free_ports(1)[0])  # by (pod, its port)
        for (kind, name), each in self.objects.items():
            if kind == "Secret":
                self.secrets[name] = {key: base64.b64decode(value).decode() for key, value in each["data"].items()}

    def spec_of(self, pod):
        owner = self.objects.get(("Job", pod)) or self.objects["StatefulSet", pod.rsplit("-", 1)[0]]
        return owner["spec"]["template"]["spec"]

    def value_of(self, pod, variable):
        if "value" in variable:
            return variable["value"]
        (kind, source), = variable["valueFrom"].items()
        if kind == "fieldRef":
            return pod  # its name stands for its address too
        if kind == "secretKeyRef":
            return self.secrets[source["name"]][source["key"]]
        return self.objects["ConfigMap", source["name"]]["data"][source["key"]]

    def volume(self, pod, name):
        folder = self.world.dir(f"{pod}/{name}")
        source = next((each.get("secret") for each in self.spec_of(pod).get("volumes", []) if each["name"] == name), None)
        if source and not os.listdir(folder):
            data = self.secrets[source["secretName"]]
            for item in source.get("items") or [{"key": key, "path": key} for key in data]:
                with open(os.path.join(folder, item["path"]), "w", encoding="ascii") as file:
                    file.write(data[item["key"]])
        return folder

    def start(self, pod, name):
        spec = self.spec_of(pod)
        container = next(each for each in spec.get("initContainers", []) + spec["containers"] if each["name"] == name)
        mounts = {each["mountPath"]: self.volume(pod, each["name"]) for each in container.get("volumeMounts", [])}
        env = {each["name"]: self.value_of(pod, each) for each in container["env"]}

        def address(found):
            owner = found[1] if found[1].startswith("cairn-") else pod
            return f"127.0.0.1:{self.ports[owner, int(found[2])]}"

        def local(text):
            text = re.sub(r"\$\((\w+)\)", lambda found: env[found[1]], text)
            text = re.sub(r"([\w.-]+):(\d{4})", address, text)
            return re.sub(r"(^|=)(/[\w/-]+)(?=/)", lambda found: found[1] + mounts[found[2]], text)
        return self.world.spawn_any([local(each) for each in container["args"]], env={key: local(value) for key, value in env.items()})
