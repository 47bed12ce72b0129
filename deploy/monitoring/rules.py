"""Prometheus' rules: signals to scale on, and alerts. A runbook is the title of a section of docs/OPERATIONS.md."""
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
    runbook: str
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

ALERTS = [
    Alert("CairnProcessDown", "warning", "2m", "A process is down",
          f"{INSTANCE} does not answer Prometheus.",
          'up{cairn!=""} == 0'),
    Alert("CairnStoreDown", "critical", "2m", "A process is down",
          "No process answers Prometheus.",
          'max by (cairn) (up{cairn!=""}) == 0'),
    Alert("CairnNotReady", "critical", "2m", "A process is down",
          f"{INSTANCE} runs, but serves no requests.",
          "cairn_ready == 0"),
    Alert("CairnOpenFilesNearLimit", "warning", "5m", "Open files run out",
          f"{INSTANCE} has {SHARE} of the files open that it may have.",
          f"{q.OPEN_FILES_RATIO} > 0.8"),
    Alert("CairnCertificateEnds", "warning", "1h", "A certificate ends",
          f"The certificate of {INSTANCE} has not been renewed, and ends in {TIME}.",
          "cairn_certificate_expiry_seconds - time() < 14 * 86400"),
    Alert("CairnAuthorityEnds", "warning", "1h", "A certificate ends",
          f"The certificate authority of {INSTANCE} expires in {TIME}. Run 'cairn ca rotate'.",
          "cairn_ca_expiry_seconds - time() < 180 * 86400"),

    Alert("CairnRequestsFail", "critical", "5m", "Requests fail or are slow",
          f"{SHARE} of the requests fail inside the store.",
          f"{FAILED} / sum by (cairn) (rate(cairn_s3_requests_total[5m])) > 0.01"),
    Alert("CairnRequestsSlow", "warning", "15m", "Requests fail or are slow",
          f"One in ten requests without a body takes more than {TIME}.",
          f"histogram_quantile(0.9, sum by (cairn, le) (rate({BODILESS}[5m]))) > 1"),
    Alert("CairnOverloaded", "warning", "15m", "Overload",
          f"{INSTANCE} refuses new requests with SlowDown.",
          "rate(cairn_s3_requests_refused_total[5m]) > 0"),
    Alert("CairnWritesRefused", "critical", "2m", "Space runs out",
          "New objects find no place: the disks are full, or too few take writes.",
          f"{once('cairn_writes_refused')} == 1"),
    Alert("CairnQuotaFull", "info", "15m", "A quota is full",
          f"Quotas at their limit: {COUNT}.",
          once('cairn_quotas{state="full"}') + " > 0"),

    Alert("CairnDiskDown", "warning", "5m", "A disk is lost",
          f"The disk {DISK} is out of service.",
          named(f"{of_disks('cairn_disk_up')} == 0")),
    Alert("CairnDiskNearlyFull", "warning", "15m", "Space runs out",
          f"The disk {DISK} has {SHARE} free; at 5% it takes no writes.",
          named(f"{q.DISK_FREE_RATIO} < 0.1")),
    Alert("CairnDiskFull", "warning", "5m", "Space runs out",
          f"The disk {DISK} is full.",
          named(f"{of_disks('cairn_disk_up - cairn_disk_writable')} == 1")),
    Alert("CairnStoreFillsUp", "warning", "1h", "Space runs out",
          'At the pace of the last hours the disks are full in {{ $value | printf "%.1f" }} days.',
          "cairn:days_until_full:deriv6h < 14"),
    Alert("CairnRepairStalls", "warning", "15m", "Data is not at full strength",
          f"Stripes that wait for repair: {COUNT}, and no fewer than half an hour ago.",
          f"{TO_REPAIR} >= ({once('cairn_stripes_to_repair offset 30m')} > 0)"),
    Alert("CairnDataUnreadable", "critical", "2m", "Data is not at full strength",
          f"Extents that have lost more shards than their code makes up for: {COUNT}.",
          f"{once('cairn_extents_unreadable')} > 0"),
    # A pass reads 8 MiB a second at most. Late: four times what that takes, and a day.
    Alert("CairnScrubLate", "warning", "1h", "A check is late or has findings",
          f"The disk {DISK} was last read completely {TIME} ago.",
          named(of_disks("cairn_disk_scrub_age_seconds > 4 * cairn_disk_used_bytes / 8388608 + 86400"))),
    Alert("CairnFsckFindings", "warning", "5m", "A check is late or has findings",
          f"Findings of the last fsck: {COUNT}.",
          f"{q.FSCK_FINDINGS} > 0"),
    # Over a day: a voter that is restarted forgets its run.
    Alert("CairnFsckLate", "warning", "1h", "A check is late or has findings",
          "No fsck has ended in two days.",
          f"time() - {once('process_start_time_seconds')} > 48 * 3600"
          " unless min by (cairn) (min_over_time(cairn_fsck_age_seconds[1d])) < 24 * 3600"),

    # An older voter does not say that it leads.
    Alert("CairnNoLeader", "critical", "1m", "Voters are in trouble",
          "No voter leads the metadata: requests wait, then fail.",
          "count by (cairn) (cairn_process_info) unless max by (cairn) (cairn_metadata_leader) == 1"
          f" unless on (cairn) (cairn_raft_term unless on ({q.PROCESS}) cairn_metadata_leader)"),
    Alert("CairnLeaderChangesOften", "warning", "1m", "Voters are in trouble",
          f"There were {COUNT} elections in a quarter of an hour.",
          "max by (cairn) (cairn_raft_term) - max by (cairn) (cairn_raft_term offset 15m) > 6"),
    Alert("CairnMetadataBehind", "warning", "5m", "Voters are in trouble",
          f"Voters or mirrors of the metadata that are away or behind: {COUNT}.",
          f"{once('cairn_metadata_replicas_behind')} > 0"),
    Alert("CairnMetadataDiskSlow", "warning", "15m", "Voters are in trouble",
          f"Compaction at {INSTANCE} does not keep up: writes are slowed down.",
          "cairn_metadata_flushed_files >= 30"),

    Alert("CairnChangesWait", "warning", "5m", "Changes wait or are lost",
          f"A target, a remote or a feed has not taken a change in {TIME}.",
          f"{once('cairn_journal_oldest_seconds')} > 3600"),
    Alert("CairnJournalNearlyFull", "warning", "5m", "Changes wait or are lost",
          f"A bucket's journal has {COUNT}% of its limit; beyond it changes are lost.",
          f"{once('cairn_journal_fullest_percent')} > 80"),
    Alert("CairnChangesLost", "critical", "1m", "Changes wait or are lost",
          "A journal was at its limit, and has dropped changes that a reader had not taken.",
          f"{once('cairn_journal_readers_behind')} > 0 or {grows('cairn_journal_dropped_total')}"),
    Alert("CairnEventsPassedOver", "warning", "1m", "Changes wait or are lost",
          "A function has failed three times on an event, which was passed over.",
          grows("cairn_events_passed_over_total")),
    Alert("CairnReplicationFails", "warning", "1m", "Changes wait or are lost",
          "A remote refuses versions or deletes, or they cannot be read.",
          grows("cairn_replication_failed_total")),
    Alert("CairnSiteBehind", "warning", "5m", "Changes wait or are lost",
          f"The stand-by site is {TIME} behind.",
          f"{q.SITE_BEHIND_SECONDS} > 900"),
    Alert("CairnAuditLost", "critical", "1m", "Records of a log are lost",
          "Records of the audit were lost.",
          grows('cairn_audit_records_total{result="lost"}')),
    Alert("CairnAccessLogLost", "warning", "1m", "Records of a log are lost",
          "Lines of a bucket's access log were lost.",
          grows('cairn_access_log_lines_total{result="lost"}')),
    Alert("CairnKeyServiceFails", "critical", "5m", "A key service fails",
          "The key service {{ $labels.service }} is away, sealed, or refuses the credentials.",
          "max by (cairn, service) (cairn_key_service_failing and increase(cairn_key_service_failures_total[2m]) > 0) > 0"),
    Alert("CairnLifecycleWaits", "warning", "15m", "Lifecycle rules",
          f"The clock has jumped by {TIME}: lifecycle rules wait until somebody confirms the day.",
          "max by (cairn) (cairn_lifecycle_day_waits_seconds) > 0"),

    Alert("CairnServerOlderThanRules", "warning", "1h", "Rules do not fit",
          f"{INSTANCE} runs a release older than these rules: alerts of disks, metadata and journals may stay silent.",
          q.OLDER_PROCESSES),
    Alert("CairnScrapeMislabeled", "warning", "15m", "Rules do not fit",
          "Targets have no label cairn, or those of two stores have the same.",
          f'count by (cairn) (cairn_build_info{{cairn=""}}) or {q.STORES_MIXED}'),
]
