"""The licence texts and the software bill of materials that go with a program."""
import json
import re
import shutil
from pathlib import Path
from urllib.parse import quote

from tools.dev.dist.libraries import Component
from tools.dev.dist.steps import ROOT, fresh_folder, source_time, version, write

COMMON_LICENCES = Path("/usr/share/common-licenses")


def console_libraries(build_folder: Path) -> list[Component]:
    """The npm packages that console/build.mjs has bundled. A build without the console has none."""
    listing = build_folder / "console" / "libraries.json"
    entries = json.loads(listing.read_text()) if listing.exists() else []
    return [Component(entry["name"], entry["version"], entry["licence"], ROOT / "console" / entry["licence_file"], is_from_npm=True)
            for entry in entries]


def package_url(component: Component) -> str:
    if component.is_from_npm:
        return f"pkg:npm/{quote(component.name)}@{quote(component.version)}"
    return f"pkg:deb/debian/{component.name}@{quote(component.version)}?arch=source&distro=debian-{component.debian}"


def write_licences(documents: Path, copyright_files: dict[str, Path]) -> None:
    """Debian's copyright files refer to common texts that other distributions lack, so those are included too."""
    folder = fresh_folder(documents / "licenses")
    common = {"GPL-3", "LGPL-3"}  # libraft's; the second is a supplement to the first
    for name, path in copyright_files.items():
        shutil.copyfile(path, folder / f"{name.lstrip('@').replace('/', '-')}.txt")
        common.update(re.findall(r"common-licenses/([\w.-]*\w)", path.read_text(errors="replace")))
    texts = fresh_folder(folder / "common-licenses")
    for path in COMMON_LICENCES.iterdir():
        if path.name in common:
            shutil.copyfile(path, texts / path.name)


def write_sbom(path: Path, architecture: str, components: list[Component]) -> None:
    """CycloneDX 1.5. The package URLs name Debian's source packages and npm's packages, as security advisories do."""
    libraries = [{
        "type": "library", "bom-ref": component.name, "name": component.name, "version": component.version,
        "purl": package_url(component),
        "licenses": [{"expression": component.licence}],
    } for component in components]
    program = {"type": "application", "bom-ref": "cairn", "name": "cairn", "version": version(), "licenses": [{"expression": "Apache-2.0"}],
               "properties": [{"name": "architecture", "value": architecture}]}
    write(path, json.dumps({
        "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"timestamp": source_time(), "component": program},
        "components": libraries, "dependencies": [{"ref": "cairn", "dependsOn": [component.name for component in components]}],
    }, indent=2) + "\n")
