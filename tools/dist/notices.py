"""The licence texts and the software bill of materials that go with a program."""
import json
import re
import shutil
from pathlib import Path
from urllib.parse import quote

from libraries import Component
from steps import fresh_folder, source_time, version, write

COMMON_LICENCES = Path("/usr/share/common-licenses")


def write_licences(documents: Path, copyright_files: dict[str, Path]) -> None:
    """Debian's copyright files refer to common texts that other distributions lack, so those are included too."""
    folder = fresh_folder(documents / "licenses")
    common = {"GPL-3", "LGPL-3"}  # libraft's; the second is a supplement to the first
    for name, path in copyright_files.items():
        shutil.copyfile(path, folder / f"{name}.txt")
        common.update(re.findall(r"common-licenses/([\w.-]*\w)", path.read_text(errors="replace")))
    texts = fresh_folder(folder / "common-licenses")
    for path in COMMON_LICENCES.iterdir():
        if path.name in common:
            shutil.copyfile(path, texts / path.name)


def write_sbom(path: Path, architecture: str, components: list[Component]) -> None:
    """CycloneDX 1.5. The package URLs name Debian's source packages, as its security advisories do."""
    libraries = [{
        "type": "library", "bom-ref": component.name, "name": component.name, "version": component.version,
        "purl": f"pkg:deb/debian/{component.name}@{quote(component.version)}?arch=source&distro=debian-12",
        "licenses": [{"expression": component.licence}],
    } for component in components]
    program = {"type": "application", "bom-ref": "cairn", "name": "cairn", "version": version(), "licenses": [{"expression": "Apache-2.0"}],
               "properties": [{"name": "architecture", "value": architecture}]}
    write(path, json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"timestamp": source_time(), "component": program},
        "components": libraries, "dependencies": [{"ref": "cairn", "dependsOn": [component.name for component in components]}],
    }, indent=2) + "\n")
