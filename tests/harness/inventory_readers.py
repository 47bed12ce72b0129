"""Inventories in CSV and Parquet, fetched and given to a reader of tables: it finds AWS's columns, and what S3's own listing says."""
import datetime
import json
import os
import urllib.parse

from tests.harness.counter import equal
from tests.harness.inventories import FIELDS, configure, delivered, every_kind, rows_wanted, same_rows
from tests.harness.process import run as execute

READER = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "clients", "inventory_reader.py")
NAMES = ["Bucket", "Key", "VersionId", "IsLatest", "IsDeleteMarker", *FIELDS]
COLUMNS = dict(column.split(":") for column in (
    "bucket:text key:text version_id:text is_latest:truth is_delete_marker:truth size:count last_modified_date:time e_tag:text "
    "storage_class:text is_multipart_uploaded:truth replication_status:text encryption_status:text object_lock_retain_until_date:time "
    "object_lock_mode:text object_lock_legal_hold_status:text bucket_key_status:text checksum_algorithm:text "
    "object_access_control_list:text object_owner:text lifecycle_expiration_date:time").split())
LONG_KEYS = 700  # of 1,000 bytes: their column has several pages


def _as_in_csv(value, kind):
    if kind == "time" and value is not None:
        return datetime.datetime.fromtimestamp(value / 1000, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
    return "" if value is None else str(value).lower() if kind == "truth" else str(value)


def read_back(server, counter, reader, python, types, env=None):
    """types: what the reader calls text, truth, count and time."""
    s3, wanted = server.s3(), []

    def made():
        every_kind(s3, "listed")
        equal(s3.make_bucket("reports").status, 200, "make bucket")
        for number in range(LONG_KEYS):
            equal(s3.put("listed", f"{number:01000}", bytes(number)).status, 200, "put")
        for form in ("CSV", "Parquet"):
            configure(s3, "listed", form, form=form, versions="All", fields=FIELDS)
        server.ask("lifecycle", "confirm-day")  # the planner looks at once
        wanted.extend(rows_wanted(s3, "listed"))

    def table(form):
        paths = []
        for key, body in delivered(s3, f"listed/{form}/")[2].items():
            paths.append(os.path.join(server.base, os.path.basename(key)))
            with open(paths[-1], "wb") as file:
                file.write(body)
        return json.loads(execute([python, READER, reader, form, *paths], server.client_environment() | (env or {}),
                                  cwd=server.base).splitlines()[-1])

    def in_csv():
        rows = [dict(zip(NAMES, (value or "" for value in row), strict=True)) for row in table("CSV")["rows"]]
        same_rows([row | {"Key": urllib.parse.unquote_plus(row["Key"])} for row in rows], wanted)

    def in_parquet():
        got = table("Parquet")
        equal(list(got["types"].items()), [(name, types[kind]) for name, kind in COLUMNS.items()], "columns")
        same_rows([dict(zip(NAMES, map(_as_in_csv, row, COLUMNS.values()), strict=True)) for row in got["rows"]], wanted)

    if counter.case(f"{reader}: inventories are configured", made):
        counter.case(f"{reader}: reads one in CSV", in_csv)
        counter.case(f"{reader}: reads one in Parquet", in_parquet)
