"""Prometheus' rules: signals to scale on, and alerts. Each alert has a section in docs/reference/alerts.md."""
from typing import NamedTuple

import queries as q
from queries import named, of_disks, once

SIGNALS = {
    "cairn:gateway_requests_per_core:rate2m": q.REQUESTS_PER_CORE,
    "cairn:gateway_busy:ratio_rate2m": q.GATEWAY_BUSY_RATIO,
    "cairn:gateway_requests_active:avg2m": q.GATEWAY_QUEUE,
    "cairn:disk_write_queue_bytes:avg2m": q.DISK_QUEUE_BYTES,
    "cairn:days_until_full:deriv6h": q.DAYS_UNTIL_FULL,
}


class Alert(NamedTuple):
    name: str
    severity: str
    lasts: str
    summary: str
    query: str


def grows(counter: str) -> str:
    return f"sum by (cairn) (increase({counter}[15m])) > 0"


INSTANCE = "{{ $labels.instance }}"
DISK = "{{ with $labels.node }}{{ . }}:{{ end }}{{ $labels.path }}"
COUNT = '{{ $value | printf "%.0f" }}'
SHARE = "{{ $value | humanizePercentage }}"
TIME = "{{ $value | humanizeDuration }}"

FAILED = "sum by (cairn) (rate(cairn_s3_requests_failed_total[5m]))"
# Those whose time does not depend on the size of a body, nor on the client's line.
BODILESS = 'cairn_s3_request_seconds_bucket{operation=~"HeadObject|HeadBucket|DeleteObject|ListObjects|ListObjectsV2"}'
TO_REPAIR = once("cairn_stripes_to_repair")
# Only of clusters: a single server never survives the loss of its machine.
SPARE_MACHINES = once('cairn_failures_tolerated{of="service",domain="machine"}'
                      f' and on ({q.PROCESS}) cairn_process_info{{role="metadata"}}')

ALERTS = [
    Alert("CairnProcessDown", "warning", "2m",
          f"{INSTANCE} does not answer Prometheus.",
          'up{cairn!=""} == 0'),
    Alert("CairnStoreDown", "critical", "2m",
          "No process answers Prometheus.",
          'max by (cairn) (up{cairn!=""}) == 0'),
    Alert("CairnNotReady", "critical", "2m",
          f"{INSTANCE} is running but not serving requests.",
          "cairn_ready == 0"),
    Alert("CairnLinksFail", "warning", "5m",
          "Links between running processes that are {{ $labels.state }}: " + f"{COUNT}.",
          f"{once('cairn_links_failing', 'state')} > 0"),
    Alert("CairnGatewayCutOff", "critical", "2m",
          f"Gateways that cannot read or write because of failing links: {COUNT}.",
          f"{once('cairn_gateways_failing')} > 0"),
    Alert("CairnZoneOffline", "critical", "2m",
          f"Zones that are offline: {COUNT}.",
          f"{once('cairn_zones_offline')} > 0"),
    Alert("CairnWitnessOffline", "warning", "5m",
          f"Witnesses that are offline: {COUNT}.",
          f"{once('cairn_witnesses_offline')} > 0"),
    Alert("CairnOpenFilesNearLimit", "warning", "5m",
          f"{INSTANCE} is using {SHARE} of its limit on open files.",
          f"{q.OPEN_FILES_RATIO} > 0.8"),
    Alert("CairnCertificateEnds", "warning", "1h",
          f"The certificate of {INSTANCE} has not been renewed, and expires in {TIME}.",
          "cairn_certificate_expiry_seconds - time() < 14 * 86400"),
    Alert("CairnHttpsCertificateEnds", "warning", "1h",
          f"The HTTPS certificate of {INSTANCE} expires in {TIME}.",
          "cairn_https_certificate_expiry_seconds - time() < 14 * 86400"),
    Alert("CairnAuthorityEnds", "warning", "1h",
          f"The certificate authority of {INSTANCE} expires in {TIME}. Run 'cairn ca rotate'.",
          "cairn_ca_expiry_seconds - time() < 180 * 86400"),

    Alert("CairnRequestsFail", "critical", "5m",
          f"{SHARE} of requests are failing with internal errors.",
          f"{FAILED} / sum by (cairn) (rate(cairn_s3_requests_total[5m])) > 0.01"),
    Alert("CairnRequestsSlow", "warning", "15m",
          f"10% of HEAD, DELETE and list requests take more than {TIME}.",
          f"histogram_quantile(0.9, sum by (cairn, le) (rate({BODILESS}[5m]))) > 1"),
    Alert("CairnOverloaded", "warning", "15m",
          f"{INSTANCE} is overloaded and rejects new requests with SlowDown.",
          "rate(cairn_s3_requests_refused_total[5m]) > 0"),
    Alert("CairnWritesRefused", "critical", "2m",
          "New objects cannot be stored: the disks are full, or too few are writable.",
          f"{once('cairn_writes_refused')} == 1"),
    Alert("CairnMediumRefusesWrites", "critical", "2m",
          "A class cannot store new objects: the {{ $labels.medium }} disks are full, or too few are writable.",
          f"{once('cairn_medium_writes_refused', 'medium')} == 1"),
    Alert("CairnQuotaFull", "info", "15m",
          f"Quotas at their limit: {COUNT}.",
          once('cairn_quotas{state="full"}') + " > 0"),

    Alert("CairnDiskDown", "warning", "5m",
          f"The disk {DISK} is out of service.",
          named(f"{of_disks('cairn_disk_up')} == 0")),
    Alert("CairnDiskNearlyFull", "warning", "15m",
          f"The disk {DISK} has {SHARE} free. It stops accepting writes at 5%.",
          named(f"{q.DISK_FREE_RATIO} < 0.1")),
    Alert("CairnDiskFull", "warning", "5m",
          f"The disk {DISK} is full.",
          named(f"{of_disks('cairn_disk_up - cairn_disk_writable')} == 1")),
    Alert("CairnStoreFillsUp", "warning", "1h",
          'At the current growth rate, the disks will be full in {{ $value | printf "%.1f" }} days.',
          "cairn:days_until_full:deriv6h < 14"),
    Alert("CairnRepairStalls", "warning", "15m",
          f"The repair backlog has not shrunk in 30 minutes. Stripes waiting: {COUNT}.",
          f"{TO_REPAIR} >= ({once('cairn_stripes_to_repair offset 30m')} > 0)"),
    Alert("CairnNoMachineTolerance", "warning", "1h",
          "The loss of one machine could lose data, or interrupt reads or writes.",
          f"{SPARE_MACHINES} == 0"),
    Alert("CairnDataUnreadable", "critical", "2m",
          f"Extents that have lost more shards than their erasure scheme tolerates: {COUNT}.",
          f"{once('cairn_extents_unreadable')} > 0"),
    # A pass reads 8 MiB a second at most. Late: four times what that takes, and a day.
    Alert("CairnScrubLate", "warning", "1h",
          f"The scrub of the disk {DISK} is not catching up: it is overdue by {TIME}.",
          named(of_disks("cairn_disk_scrub_overdue_seconds > 7 * 86400"))),
    Alert("CairnScrubOverdue", "warning", "1h",
          f"The scrub of the disk {DISK} is overdue by {TIME}.",
          named(of_disks("cairn_disk_scrub_overdue_seconds > 0"))),
    Alert("CairnFsckFindings", "warning", "5m",
          f"Findings of the last fsck: {COUNT}.",
          f"{q.FSCK_FINDINGS} > 0"),
    # Over a day: a voter that is restarted forgets its run.
    Alert("CairnFsckLate", "warning", "1h",
          "No fsck has completed in two days.",
          f"time() - {once('process_start_time_seconds')} > 48 * 3600"
          " unless min by (cairn) (min_over_time(cairn_fsck_age_seconds[1d])) < 24 * 3600"),

    # An older voter does not say that it leads.
    Alert("CairnNoLeader", "critical", "1m",
          "The cluster has no leader, so requests wait and then fail.",
          "count by (cairn) (cairn_process_info) unless max by (cairn) (cairn_metadata_leader) == 1"
          f" unless on (cairn) (cairn_raft_term unless on ({q.PROCESS}) cairn_metadata_leader)"),
    Alert("CairnLeaderChangesOften", "warning", "1m",
          f"There were {COUNT} leader elections in 15 minutes.",
          "max by (cairn) (cairn_raft_term) - max by (cairn) (cairn_raft_term offset 15m) > 6"),
    Alert("CairnMetadataBehind", "warning", "5m",
          f"Voters or metadata mirrors that are offline or lagging: {COUNT}.",
          f"{once('cairn_metadata_replicas_behind')} > 0"),
    Alert("CairnMetadataDiskSlow", "warning", "15m",
          f"Compaction at {INSTANCE} is falling behind, so writes are throttled.",
          "cairn_metadata_flushed_files >= 30"),

    Alert("CairnChangesWait", "warning", "5m",
          f"A change has been waiting {TIME} for a target, remote or change feed.",
          f"{once('cairn_journal_oldest_seconds')} > 3600"),
    Alert("CairnJournalNearlyFull", "warning", "5m",
          f"A bucket's journal is at {COUNT}% of its limit. At the limit, it drops unread changes.",
          f"{once('cairn_journal_fullest_percent')} > 80"),
    Alert("CairnChangesLost", "critical", "1m",
          "A journal reached its limit and dropped unread changes.",
          f"{once('cairn_journal_readers_behind')} > 0 or {grows('cairn_journal_dropped_total')}"),
    Alert("CairnEventsPassedOver", "warning", "1m",
          "An event was skipped after a function failed on it three times.",
          grows("cairn_events_passed_over_total")),
    Alert("CairnReplicationFails", "warning", "1m",
          "Replication failed: a remote rejected a change, or a version could not be read.",
          grows("cairn_replication_failed_total")),
    Alert("CairnSiteBehind", "warning", "5m",
          f"The standby site is {TIME} behind.",
          f"{q.SITE_BEHIND_SECONDS} > 900"),
    Alert("CairnTierFails", "critical", "5m",
          "The remote of the storage class {{ $labels.class }} fails its test.",
          "max by (cairn, class) (cairn_tier_failing) > 0"),
    Alert("CairnTierDamaged", "critical", "1m",
          "Data is missing or damaged at the remote of a storage class.",
          grows("cairn_tier_damaged_reads_total") + " or max by (cairn) (cairn_tier_bad_bundles) > 0"),
    Alert("CairnTierDeletionsStopped", "warning", "1h",
          "Nothing is deleted at the remote of the storage class {{ $labels.class }}.",
          "max by (cairn, class) (cairn_tier_owned) == 0"),
    Alert("CairnMetadataBackupBehind", "warning", "15m",
          "The metadata backup on the storage nodes is missing or out of date.",
          "max by (cairn) (cairn_metadata_backup_current) == 0"),
    Alert("CairnRemoteBackupOld", "warning", "15m",
          "The metadata backup at the remote is older than twice its interval.",
          "max by (cairn) (cairn_remote_backup_age_seconds) > 2 * max by (cairn) (cairn_remote_backup_interval_seconds)"),
    Alert("CairnAuditLost", "critical", "1m",
          "Audit records were lost.",
          grows('cairn_audit_records_total{result="lost"}')),
    Alert("CairnAccessLogLost", "warning", "1m",
          "Lines of a bucket's access log were lost.",
          grows('cairn_access_log_lines_total{result="lost"}')),
    Alert("CairnKeyServiceFails", "critical", "5m",
          "The key service {{ $labels.service }} is unreachable, is sealed, or rejects the credentials.",
          "max by (cairn, service) (cairn_key_service_failing and increase(cairn_key_service_failures_total[2m]) > 0) > 0"),
    Alert("CairnLifecycleWaits", "warning", "15m",
          f"The clock has jumped by {TIME}. Lifecycle rules are paused until you confirm the date.",
          "max by (cairn) (cairn_lifecycle_day_waits_seconds) > 0"),

    Alert("CairnServerOlderThanRules", "warning", "1h",
          f"{INSTANCE} runs a release older than these rules: disk, metadata and journal alerts may not fire.",
          q.OLDER_PROCESSES),
    Alert("CairnScrapeMislabeled", "warning", "15m",
          "Some targets have no cairn label, or two stores use the same value.",
          f'count by (cairn) (cairn_build_info{{cairn=""}}) or {q.STORES_MIXED}'),
]
