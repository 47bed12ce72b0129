#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A real API server of Kubernetes takes the examples for KEDA and the HPA, strictly, with KEDA's own schema. Nothing is scaled.

    tests/monitoring/autoscalers.py
"""
import json
import os
import subprocess

from tests.harness.process import need
from tests.harness.server_world import Skip, equal, has, run_cases
from tests.kubernetes.control_plane import ControlPlane, program
from tests.monitoring.watch_world import read, write, written

KEDA = "github.com/kedacore/keda/v2@v2.17.2"


def keda_schema(world):
    done = subprocess.run([need("go"), "mod", "download", "-json", KEDA], cwd=world.base, capture_output=True, text=True,
                          timeout=600, check=False)
    if done.returncode != 0:
        raise Skip(f"go cannot fetch {KEDA}: {(done.stdout + done.stderr).strip()[-300:]}")
    return os.path.join(json.loads(done.stdout)["Dir"], "config", "crd", "bases", "keda.sh_scaledobjects.yaml")


def the_examples_are_taken(world):
    folder, schema = written(world), keda_schema(world)
    with ControlPlane() as plane:
        plane.kubectl("create", "-f", schema)
        plane.kubectl("wait", "--for=condition=Established", "--timeout=120s", "crd/scaledobjects.keda.sh")

        def create(text):
            write(f"{folder}/one.yml", text)
            return subprocess.run([program("kubectl"), "create", "--dry-run=server", "--validate=strict", "-f", f"{folder}/one.yml"],
                                  env=plane.environment(), capture_output=True, text=True, timeout=120, check=False)
        for name in ("keda", "hpa"):
            example = read(folder, f"cairn-{name}.example.yml")
            done = create(example)
            equal(done.returncode, 0, f"{name}: {done.stderr}")
            has(create(example.replace("minReplica", "leastReplica")).stderr, "unknown field", f"{name}, misspelt")


if __name__ == "__main__":
    run_cases("autoscalers", {"the_examples_are_taken": the_examples_are_taken})
