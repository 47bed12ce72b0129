"""What the dashboards show. Queries are written for all stores; grafana.py narrows them to the chosen one.

A counter is each process's own, and is summed. A gauge of the whole store is every voter's, and goes through once().
"""
import queries as q
from grafana import BAD_FROM_ONE, Dashboard, colors, graph, number, variable
from queries import disks_sum, named, of_disks, once


def rate(counter: str, by: str = "cairn") -> str:
    return f"sum by ({by}) (rate({counter}[$__rate_interval]))"


def latency(share: float, by: str = "cairn") -> str:
    return f"histogram_quantile({share}, {rate('cairn_s3_request_seconds_bucket', by + ', le')})"


INSTANCE, DISK = "{{instance}}", "{{node}} {{path}}"
FIRING = 'count(ALERTS{alertstate="firing"}) or vector(0)'
TRAFFIC = graph("Traffic", "binBps", {"received": rate("cairn_s3_received_bytes_total"), "sent": rate("cairn_s3_sent_bytes_total")})
BY_STATUS = graph("Requests by status", "reqps", {"{{status}}": rate("cairn_s3_requests_total", "status")})
LATENCY = graph("Request latency", "s", {"median": latency(0.5), "99%": latency(0.99)},
                "Time from receiving the headers to finishing the response. Values above 4 s are shown as 4 s.")
DAYS = number("Days until full", "none", f"round({q.DAYS_UNTIL_FULL})", "Based on the last six hours, and capped at 3650.",
              colors("red", (14, "orange"), (60, "green")))
DISKS_DOWN = number("Disks out of service", "none", disks_sum("1 - cairn_disk_up"), shade=BAD_FROM_ONE)
TO_REPAIR = number("Stripes to repair", "short", once("cairn_stripes_to_repair"),
                   "Stripes with a shard marked missing. See cairn status for offline disks.", colors("green", (1, "orange")))

OVERVIEW = Dashboard("overview", "Overview", [
    [number("Alerts firing", "none", FIRING, "Requires cairn-rules.yml in Prometheus.", BAD_FROM_ONE),
     DISKS_DOWN, TO_REPAIR, DAYS,
     number("Stored", "bytes", once("cairn_object_bytes"), "All versions, before erasure coding."),
     number("Objects", "short", once("cairn_objects"))],
    [BY_STATUS, LATENCY, TRAFFIC],
    [graph("Space on disks", "bytes", {"used by Cairn": disks_sum("cairn_disk_used_bytes + cairn_disk_dead_bytes"),
                                       "free for writes": q.ROOM_BYTES},
           "Includes parity. Directories that share a file system each count all of its free space."),
     graph("Alerts", "none", {"all": FIRING, "{{alertname}}": 'count by (alertname) (ALERTS{alertstate="firing"})'})],
    [graph("CPU utilization", "percentunit", {INSTANCE: "rate(process_cpu_seconds_total[$__rate_interval]) / cairn_process_cores"},
           "Share of the cores available to each process. Storage nodes of a cluster have no metrics port."),
     graph("Memory", "bytes", {INSTANCE: "process_resident_memory_bytes"}),
     graph("Open files", "percentunit", {INSTANCE: q.OPEN_FILES_RATIO}, "Share of the process's limit.")],
])

S3 = Dashboard("s3", "S3", [
    [number("Requests", "reqps", rate("cairn_s3_requests_total")),
     number("Requests per core", "reqps", q.REQUESTS_PER_CORE, "Averaged over all gateways."),
     number("Gateway CPU", "percentunit", q.GATEWAY_BUSY_RATIO, "Share of all gateway cores.", colors("green", (0.7, "orange"))),
     number("Active requests per gateway", "short", q.GATEWAY_QUEUE)],
    [graph("Requests by operation", "reqps", {"{{operation}}": rate("cairn_s3_requests_total", "operation")}), BY_STATUS,
     graph("Failed and refused", "reqps", {"internal errors": rate("cairn_s3_requests_failed_total"),
                                           "overload": rate("cairn_s3_requests_refused_total"),
                                           "quota": rate("cairn_s3_quota_refused_total"),
                                           "malformed HTTP": rate("cairn_http_bad_requests_total"),
                                           "client too slow": rate("cairn_http_timeouts_total")})],
    [LATENCY, graph("p99 latency by operation", "s", {"{{operation}}": latency(0.99, "operation")}), TRAFFIC],
    [graph("Requests by gateway", "reqps", {INSTANCE: rate("cairn_s3_requests_total", "instance")}),
     graph("Connections", "short", {INSTANCE: "cairn_http_connections"}),
     graph("Transfer memory", "bytes", {"uploads": "sum(cairn_upload_budget_used_bytes)",
                                          "downloads": "sum(cairn_download_budget_used_bytes)"})],
])

DISKS = Dashboard("disks", "Disks", [
    [number("Disks in service", "none", disks_sum("cairn_disk_up")), DISKS_DOWN,
     number("Disks full", "none", disks_sum("cairn_disk_up - cairn_disk_writable"), shade=BAD_FROM_ONE), DAYS, TO_REPAIR,
     number("Extents unreadable", "short", once("cairn_extents_unreadable"), shade=BAD_FROM_ONE)],
    [graph("In service", "none", {DISK: named(of_disks("cairn_disk_up"))}),
     graph("Free", "percentunit", {DISK: named(q.DISK_FREE_RATIO)}, "Free or reclaimable share. Writes stop at 5%."),
     graph("Live bytes", "bytes", {DISK: named(of_disks("cairn_disk_used_bytes"))})],
    [graph("Write queue", "bytes", {DISK: named(of_disks("cairn_disk_write_queue_bytes"))}),
     graph("Syncs", "ops", {DISK: named(of_disks("rate(cairn_disk_fsyncs_total[$__rate_interval])"))}),
     graph("Time since last scrub", "s", {DISK: named(of_disks("cairn_disk_scrub_age_seconds"))}, empty="No complete scrub yet")],
    [graph("Backlog", "short", {"extents to repair": once("cairn_repair_queue_extents"),
                                        "to be freed": once("cairn_gc_queue_items")}),
     graph("Repair", "binBps", {"rebuilt": rate("cairn_repair_rebuilt_bytes_total")}),
     graph("Degraded IO", "ops", {"reads with parity": rate("cairn_reads_decoded_total"),
                                  "reads around a slow disk": rate("cairn_reads_hedged_total"),
                                  "writes with reduced redundancy": rate("cairn_extents_degraded_written_total"),
                                  "repairs that failed": rate("cairn_repair_extents_failed_total")})],
])

METADATA = Dashboard("metadata", "Metadata", [
    [number("Leaders", "none", "sum(cairn_metadata_leader)", shade=colors("red", (1, "green"))),
     number("Voters or mirrors behind", "none", once("cairn_metadata_replicas_behind"), shade=BAD_FROM_ONE),
     number("Buckets", "short", once("cairn_buckets")),
     number("Open uploads", "short", once("cairn_uploads")),
     number("Time since last fsck", "s", "min by (cairn) (cairn_fsck_age_seconds)", empty="None yet"),
     number("fsck findings", "none", q.FSCK_FINDINGS, shade=BAD_FROM_ONE)],
    [graph("Leader", "none", {INSTANCE: "cairn_metadata_leader"}),
     graph("Log entries committed", "ops", {"entries": once("deriv(cairn_raft_commit_index[$__rate_interval])")}),
     graph("Entries not applied yet", "short", {INSTANCE: "clamp_min(cairn_raft_commit_index - cairn_raft_applied_index, 0)"})],
    [graph("Database size", "bytes", {INSTANCE: "cairn_metadata_store_bytes"}),
     graph("Log since the checkpoint", "bytes", {INSTANCE: "cairn_raft_log_bytes"}),
     graph("Follower reads", "ops", {INSTANCE: rate("cairn_metadata_follower_reads_total", "instance")})],
    [graph("Pending compaction", "bytes", {INSTANCE: "cairn_metadata_compaction_pending_bytes"}),
     graph("Uncompacted tables", "none", {INSTANCE: "cairn_metadata_flushed_files"}, "Writes are throttled at 30 or more."),
     graph("Objects and extents", "short", {"objects": once("cairn_objects"), "extents": once("cairn_extents")})],
])

JOBS = Dashboard("jobs", "Jobs and journal", [
    [number("Active job ranges", "none", "sum(cairn_job_ranges)"),
     number("Journal readers", "none", once("cairn_journal_readers"), "Targets, remotes, feeds and watches."),
     number("Readers that lost changes", "none", once("cairn_journal_readers_behind"), shade=BAD_FROM_ONE),
     number("Fullest journal", "percent", once("cairn_journal_fullest_percent"), "Share of its limit.", colors("green", (80, "red")))],
    [graph("Versions examined", "ops", {"{{kind}}": rate("cairn_job_rows_seen_total", "kind")}, empty="No job has run"),
     graph("Versions processed", "ops", {"{{kind}}: {{result}}": rate("cairn_job_rows_total", "kind, result")}, empty="No job has run"),
     graph("Removed by lifecycle rules", "ops", {"versions and uploads": rate("cairn_lifecycle_removed_total")})],
    [graph("Pending changes", "short", {"changes": once("cairn_journal_waiting")}),
     graph("Oldest pending change", "s", {"change": once("cairn_journal_oldest_seconds")}),
     graph("Events", "ops", {"delivered": rate("cairn_events_delivered_total"), "failed attempts": rate("cairn_event_failures_total"),
                             "skipped": rate("cairn_events_passed_over_total")})],
    [graph("Replication", "ops", {"copied": rate("cairn_replication_copied_total"), "retried": rate("cairn_replication_waits_total"),
                                  "failed": rate("cairn_replication_failed_total")}),
     graph("Replicated bytes", "binBps", {"copied": rate("cairn_replication_copied_bytes_total")}),
     graph("Standby site lag", "s", {"lag": q.SITE_BEHIND_SECONDS}, empty="No second site")],
])

ACCOUNT, LIMITED = '{account="$account"}', '{scope="account",name="$account"}'
STORED, BUCKETS = once("cairn_account_bytes" + ACCOUNT), once("cairn_bucket_bytes" + ACCOUNT, "bucket")
PRICE = once("cairn_cost_per_gib_month")
NO_NAMES, NO_PRICE = "Voters need --metrics-names", "Voters need --cost-per-gib-month"
NO_METERS = "None of the account's buckets has a metrics configuration"


def monthly(stored: str) -> str:
    return f"{stored} / 2^30 * on (cairn) group_left () {PRICE}"


def of_buckets(counter: str) -> str:
    """Each metrics configuration has a line of its own: they may overlap."""
    return f"{rate(counter, 'cairn, bucket, id')} and on (cairn, bucket) {BUCKETS}"


TENANT = Dashboard("tenant", "Tenant", [
    [number("Stored", "bytes", STORED, "All versions, without unfinished uploads.", empty=NO_NAMES),
     number("Objects", "short", once("cairn_account_objects" + ACCOUNT)),
     number("Buckets", "none", once("cairn_account_buckets" + ACCOUNT)),
     number("Quota used", "percentunit", once(f"cairn_quota_used_bytes{LIMITED} / cairn_quota_limit_bytes{LIMITED}"),
            shade=colors("green", (0.8, "orange"), (1, "red")), empty="No quota"),
     number("Monthly cost", "none", monthly(STORED), "At current usage, without the prices of remote classes. For billing, run "
            "cairn usage --by account.", empty=NO_PRICE),
     number("Price per GiB", "none", PRICE, "For a month of 730 hours.")],
    [graph("Stored by bucket", "bytes", {"{{bucket}}": BUCKETS}, "Limited to the store's 1,000 largest buckets.", NO_NAMES),
     graph("Monthly cost by bucket", "none", {"{{bucket}}": monthly(BUCKETS)}, empty=NO_PRICE)],
    [graph("Requests", "reqps", {"{{bucket}} {{id}}": of_buckets("cairn_bucket_requests_total")}, empty=NO_METERS),
     graph("Traffic", "binBps", {"{{bucket}} {{id}} received": of_buckets("cairn_bucket_received_bytes_total"),
                                 "{{bucket}} {{id}} sent": of_buckets("cairn_bucket_sent_bytes_total")}, empty=NO_METERS),
     graph("Rate limit usage", "percentunit",
           {"{{kind}}": f"{rate('cairn_rate_used_total' + LIMITED, 'kind')} / max by (kind) (cairn_rate_limit{LIMITED})"},
           empty="No rate limit, or gateways need --metrics-names")],
], (variable("account", "Account", 'cairn_account_bytes{cairn="$store"}', "account"),))

DASHBOARDS = [OVERVIEW, S3, DISKS, METADATA, JOBS, TENANT]
