#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Runs the suites of identities, keys, replication, migration, tiering, tenants and the console's APIs under a sanitizer.

usage: tests/sanitized.py asan|tsan --list
       tests/sanitized.py asan|tsan SUITE.CASE

Many cases kill their servers or expect a command to fail, so an exit status cannot show a finding. Every process writes its reports
to one directory, and a file there fails the case.
"""
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.runner import catalog

SUITES = ["iam", "roles", "sessions", "kms", "replication", "sites",
          "tenant_gate", "tenant_effects", "tenant_rights", "tenant_limits", "tenant_owners", "tenant_authors", "tenant_jobs",
          "applications", "outbound", "minio_scripts", "aws_answers", "objects", "admin_waits",
          "exact_mode", "minio_extensions", "minio_starts",
          "console_port", "console_archives", "console_edits", "console_live", "console_guards", "console_links", "console_places",
          "tenant_storage", "object_moves", "object_queries", "object_grants", "veeam", "ransomware",
          "migration_ids", "migration_copying", "migration_read_through", "migration_users", "migration_commands",
          "tiering_moves", "tiering_collector", "tiering_reads", "tiering_restores", "tiering_other_features", "tiering_classes",
          "tier_recovery", "scheme_upgrade", "disk_restore", "remote_backup", "site_roles", "speedtest", "compression", "compressed_data",
          "remote_claims", "long_commands", "rewrites"]
# The topology thread works beside admin commands, in a single server and in a cluster.
TSAN_CASES = ["operate.numbers_while_disks_are_lost_and_replaced", "operate.a_replaced_disk_comes_back",
              "server_recovery.a_spare_disk_is_used_after_the_repair_wait", "disks.a_disk_is_replaced_while_its_node_runs",
              "cluster.a_node_is_drained_and_removed", "upkeep.a_silent_node_is_given_up_by_command"]


def run_case(preset, suite, case):
    with tempfile.TemporaryDirectory() as reports:
        log = f"log_path={reports}/report"
        environment = {**suite.environment(), "CAIRN_BINARY": str(catalog.ROOT / "build" / preset / "cairn"),
                       "ASAN_OPTIONS": f"{log}:quarantine_size_mb=4:verify_asan_link_order=0",
                       "UBSAN_OPTIONS": f"{log}:print_stacktrace=1",
                       "TSAN_OPTIONS": f"{log}:suppressions={catalog.TESTS}/tsan.supp"}
        if preset == "tsan":  # it makes the servers many times slower, and several clusters share the cores
            environment.setdefault("CAIRN_TEST_PATIENCE_SECONDS", "600")
        status = subprocess.run(suite.command(case), env=environment, check=False).returncode
        findings = [path.read_text(errors="replace") for path in Path(reports).iterdir()]
    if findings:
        print(*findings, sep="\n")
        return 2
    return status


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    preset, chosen = sys.argv[1:]
    suites = {suite.name: suite for suite in catalog.suites()}
    if chosen == "--list":
        for name in SUITES:
            print(*(f"case {name}.{case}" for case in catalog.cases_of(suites[name])), sep="\n")
        if preset == "tsan":
            print(*(f"case {case}" for case in TSAN_CASES), sep="\n")
        return
    name, _, case = chosen.partition(".")
    sys.exit(run_case(preset, suites[name], case))


if __name__ == "__main__":
    main()
