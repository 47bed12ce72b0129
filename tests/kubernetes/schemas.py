"""kubeconform, with schemas made from an API server's own OpenAPI: its usual ones are fetched from the internet."""
import json
import os
import subprocess

from tests.harness import gomod

VERSION = "v0.7.0"
OTHERS_KINDS = "Certificate,ServiceMonitor"  # of cert-manager and the Prometheus operator, which that server does not know
NUMBER_OR_TEXT = ("io.k8s.apimachinery.pkg.util.intstr.IntOrString", "io.k8s.apimachinery.pkg.api.resource.Quantity")


def kubeconform():
    return gomod.build("kubeconform", "github.com/yannh/kubeconform/cmd/kubeconform", VERSION)


def schemas_write(openapi, folder):
    """One file for each kind. As for the API server, an unknown field is a fault, and an optional one may be null."""
    definitions = openapi["definitions"] | {name: {"type": ["string", "number"]} for name in NUMBER_OR_TEXT}
    for definition in definitions.values():
        if "properties" in definition:
            definition["additionalProperties"] = False
            for name, field in definition["properties"].items():
                if "type" in field and name not in definition.get("required", ()):
                    field["type"] = [field["type"], "null"]
    files = {"definitions": {"definitions": definitions}}
    for name, definition in definitions.items():
        for each in definition.get("x-kubernetes-group-version-kind", ()):
            group = "-" + each["group"].split(".")[0] if each["group"] else ""
            files[f"{each['kind'].lower()}{group}-{each['version']}"] = {"$ref": f"definitions.json#/definitions/{name}"}
    os.makedirs(folder)
    for name, schema in files.items():
        with open(os.path.join(folder, name + ".json"), "w", encoding="utf-8") as f:
            json.dump(schema, f)


def faults(folder, objects):
    """What kubeconform says against these objects in YAML; empty: nothing."""
    done = subprocess.run([kubeconform(), "-strict", "-skip", OTHERS_KINDS, "-schema-location",
                           os.path.join(folder, "{{.ResourceKind}}{{.KindSuffix}}.json")],
                          input=objects, capture_output=True, text=True, timeout=300, check=False)
    return done.stdout + done.stderr or (f"status {done.returncode}" if done.returncode != 0 else "")
