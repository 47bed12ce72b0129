"""Real applications as load for bench_peers.py. Each is timed from its start to its exit, and its result is compared with the input."""
import functools
import random
import shutil
from pathlib import Path

from tests.bench.peers import BUCKET, Peer
from tests.bench.peers_loads import GIB, MIB, Sample, Settings, require, run_client, time_client
from tests.harness import pypi
from tests.harness.process import fill_tree, run, same_tree

# DuckDB would download httpfs from its own site. The package holds the same file, and DuckDB checks its signature when it loads it.
DUCKDB_PACKAGES = ["duckdb-cli==1.5.5", "duckdb-extension-httpfs==1.5.5"]
FILE_BYTES = 2 * GIB
TREE_BYTES, TREE_FILES = 256 * MIB, 128
PARQUET_ROWS, PARQUET_FILES = 8_000_000, 8
QUERIES = ("SELECT count(*), bit_xor(visitor), bit_xor(session), sum(cents) FROM events;",  # reads nearly every byte
           "SELECT shop, sum(cents) FROM events GROUP BY shop ORDER BY shop;",  # reads two narrow columns
           "SELECT bit_xor(visitor) FROM events WHERE id BETWEEN 100000 AND 101000;") * 3  # reads the footers and a few row groups
MAKE_EVENTS = """COPY (SELECT range AS id, range % getvariable('files') AS part, hash(range) AS visitor, hash(range, 1) AS session,
                              hash(range, 2) % 100 AS shop, hash(range, 3) % 100000 AS cents FROM range(getvariable('rows')))
                 TO 'events' (FORMAT parquet, PARTITION_BY part);"""


def install() -> dict[str, str]:
    """Returns the versions."""
    return {"aws-cli": run(["aws", "--version"], None).split()[0].removeprefix("aws-cli/"),
            "restic": run(["restic", "version"], None).split()[1], "DuckDB": run([duckdb_file("duckdb"), "--version"], None).split()[0]}


@functools.cache
def large_file(settings: Settings) -> Path:
    """Every MiB is another rotation of one random block, so a misplaced part is noticed."""
    path, block = settings.inputs / "large", random.Random(1).randbytes(MIB)
    with path.open("wb") as file:
        for shift in range(settings.scaled(FILE_BYTES) // MIB):
            file.write(block[shift:] + block[:shift])
    return path


def aws_copy(server: Peer, settings: Settings, source: str | Path, target: str | Path) -> Sample:
    sample, _ = time_client(server, ["aws", "--endpoint-url", server.url, "s3", "cp", "--only-show-errors", source, target])
    return {**sample, "amount": settings.scaled(FILE_BYTES)}


def aws_upload(server: Peer, settings: Settings) -> Sample:
    return aws_copy(server, settings, large_file(settings), f"s3://{BUCKET}/large")


def aws_download(server: Peer, settings: Settings) -> Sample:
    if server.s3().stat(BUCKET, "large").status == 404:
        aws_upload(server, settings)
    copy = server.folder / "downloaded"
    sample = aws_copy(server, settings, f"s3://{BUCKET}/large", copy)
    run(["cmp", large_file(settings), copy], None)
    copy.unlink()
    return sample


@functools.cache
def file_tree(settings: Settings) -> Path:
    fill_tree(settings.inputs / "tree", 2, [settings.scaled(TREE_BYTES) // TREE_FILES] * TREE_FILES)
    return settings.inputs / "tree"


def restic(server: Peer, *words: str | Path) -> list[str | Path]:
    return ["restic", f"--repo=s3:{server.url}/{BUCKET}/restic", "--password-command=echo benchmark", "--no-cache", "--quiet", *words]


def restic_backup(server: Peer, settings: Settings) -> Sample:
    run_client(server, restic(server, "init"))
    sample, _ = time_client(server, restic(server, "backup", "."), file_tree(settings))
    return {**sample, "amount": settings.scaled(TREE_BYTES)}


def restic_restore(server: Peer, settings: Settings) -> Sample:
    if server.s3().stat(BUCKET, "restic/config").status == 404:
        restic_backup(server, settings)
    copy = server.folder / "restored"
    sample, _ = time_client(server, restic(server, "restore", "latest", "--target", copy))
    same_tree(file_tree(settings), copy)
    shutil.rmtree(copy)
    return {**sample, "amount": settings.scaled(TREE_BYTES)}


def duckdb_file(name: str) -> Path:
    libraries = Path(pypi.environment("duckdb-httpfs", DUCKDB_PACKAGES)).with_name("lib")
    return next(path for path in libraries.rglob(name) if path.is_file())


def duckdb(*statements: str) -> list[str | Path]:
    return [duckdb_file("duckdb"), "-init", "/dev/null", "-bail", "-csv", "-c",
            "\n".join(("SET autoinstall_known_extensions = false;", "SET enable_external_file_cache = false;", *statements))]


def queries_over(folder: str) -> list[str]:
    return [f"CREATE VIEW events AS FROM read_parquet('{folder}/*/*.parquet');", *QUERIES]


@functools.cache
def make_events(settings: Settings) -> str:
    """Writes the Parquet files, and returns the answers to the queries."""
    sizes = f"SET VARIABLE rows = {settings.scaled(PARQUET_ROWS)}; SET VARIABLE files = {PARQUET_FILES};"
    return str(run(duckdb(sizes, MAKE_EVENTS, *queries_over("events")), None, settings.inputs))


def duckdb_queries(server: Peer, settings: Settings) -> Sample:
    expected = make_events(settings)
    for path in settings.inputs.glob("events/*/*.parquet"):
        response = server.s3().put(BUCKET, str(path.relative_to(settings.inputs)), path.read_bytes())
        require(response.status == 200, f"uploading {path.name}: {response}")
    connect = (f"LOAD '{duckdb_file('httpfs.duckdb_extension')}';"
               f"SET s3_endpoint = '127.0.0.1:{server.port}'; SET s3_url_style = 'path';"
               f"SET ca_cert_file = '{server.cert}'; SET enable_server_cert_verification = true;")
    sample, answers = time_client(server, duckdb(connect, *queries_over(f"s3://{BUCKET}/events")))
    require(answers == expected, "the answers differ from those over the local files")
    return {**sample, "amount": len(QUERIES)}
