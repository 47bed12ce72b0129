"""Real data for the benchmark of compression, taken from Debian's packages on this machine."""
import csv
import gzip
import importlib.util
import os
import shutil
import tempfile
from pathlib import Path

from tests.harness import debian
from tests.harness.process import run

NOBODY = 65534
PACKAGE_FIELDS = ("Package", "Version", "Section", "Maintainer", "Installed-Size", "Depends", "Description", "Filename", "Size", "SHA256")


def joined(folder: Path, pattern: str) -> bytes:
    paths = [path for path in sorted(folder.rglob(pattern)) if path.is_file() and not path.is_symlink()]
    return b"".join(gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes() for path in paths)


def text() -> bytes:
    """Perl's manual, which is mostly English prose."""
    return joined(Path(debian.folders("perl-doc", ("usr/share/perl",))), "*.pod")


def source_code() -> bytes:
    """The C and C++ headers."""
    return joined(Path("/usr/include"), "*")


def json_documents() -> bytes:
    """botocore's descriptions of the AWS services."""
    botocore = importlib.util.find_spec("botocore")
    if botocore is None or botocore.origin is None:
        raise SystemExit("the benchmark needs botocore: run it with tools/dev/python")
    return joined(Path(botocore.origin).parent, "*.json*")


def write_packages(path: Path) -> None:
    with path.open("w", encoding="utf-8", newline="") as file:
        rows = csv.writer(file)
        for entry in run(["apt-cache", "dumpavail"], None).split("\n\n"):
            fields = dict(line.split(": ", 1) for line in entry.splitlines() if ": " in line and not line.startswith(" "))
            rows.writerow(fields.get(name, "") for name in PACKAGE_FIELDS)


def postgresql_dump() -> bytes:
    """What pg_dump writes for a table of Debian's packages. PostgreSQL is copied, because its user may be unable to read the checkout."""
    with tempfile.TemporaryDirectory() as name:
        home, programs = Path(name), Path(name, "usr/lib/postgresql/15/bin")
        for package, paths in (("postgresql-15", ("usr/lib/postgresql/15/bin", "usr/lib/postgresql/15/lib", "usr/share/postgresql")),
                               ("postgresql-client-15", ("usr/lib/postgresql/15/bin",))):
            shutil.copytree(debian.folders(package, paths) + "/usr", home / "usr", dirs_exist_ok=True)
        write_packages(home / "packages.csv")
        as_user: list[str] = []
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            os.chown(home, NOBODY, NOBODY)
            as_user = ["setpriv", "--reuid", str(NOBODY), "--regid", str(NOBODY), "--clear-groups"]

        def call(program: str, *words: str) -> None:
            variables = {"PATH": os.environ["PATH"], "PGDATA": str(home / "data"), "PGHOST": name, "PGDATABASE": "postgres"}
            run([*as_user, programs / program, *words], variables, home)

        call("initdb", "--encoding=UTF8", "--no-sync")
        call("pg_ctl", "-l", "log", "-o", f"-k {home} -c listen_addresses=", "start")
        try:
            columns = ", ".join(f'"{field}" text' for field in PACKAGE_FIELDS)
            call("psql", "-X", "-c", f"CREATE TABLE packages (id serial, {columns})")
            names = ", ".join(f'"{field}"' for field in PACKAGE_FIELDS)
            call("psql", "-X", "-c", f"COPY packages ({names}) FROM '{home}/packages.csv' CSV")
            call("pg_dump", "--file=dump.sql")
        finally:
            call("pg_ctl", "-m", "immediate", "stop")
        return (home / "dump.sql").read_bytes()
