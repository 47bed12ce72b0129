"""PromQL that rules and dashboards share. Each store's targets carry its name in the label `cairn`."""

PROCESS = "cairn, job, instance"


def once(series: str, *labels: str) -> str:
    """What every voter reports of the whole store, as the leader has it; as any one voter has it while none leads."""
    return f"max by ({', '.join(('cairn', *labels))}) ({series} and on ({PROCESS}) topk by (cairn) (1, cairn_metadata_leader))"


def of_disks(series: str) -> str:
    return once(series, "disk")


def named(by_disk: str) -> str:
    """With node and path. Only the leader knows them, so they are remembered over a change of it."""
    return f"({by_disk}) * on (cairn, disk) group_left (node, path) topk by (cairn, disk) (1, last_over_time(cairn_disk_info[5m]))"


def disks_sum(series: str) -> str:
    return f"sum by (cairn) ({of_disks(series)})"


def of_gateways(series: str) -> str:
    return f'({series} and on ({PROCESS}) cairn_process_info{{role=~"gateway|server"}})'


# Compaction returns dead bytes when they are needed.
DISK_AVAILABLE_BYTES = "(cairn_disk_free_bytes + cairn_disk_dead_bytes)"
DISK_FREE_RATIO = of_disks(f"{DISK_AVAILABLE_BYTES} / (cairn_disk_total_bytes > 0)")
OPEN_FILES_RATIO = f"(process_open_fds / process_max_fds and on ({PROCESS}) cairn_process_info)"
OLDER_PROCESSES = f"cairn_build_info unless on ({PROCESS}) cairn_process_info"
STORES_MIXED = "count by (cairn) (count by (cairn, cluster_id) (cairn_process_info)) > 1"
SITE_BEHIND_SECONDS = "time() - " + once(f'cairn_site_cursor_seconds > 0 and on ({PROCESS}) cairn_site_role{{role!~"promoted|leaving"}}')

# Of the voter that ran it last: one that led before goes on reporting its own.
FSCK_FINDINGS = f"max by (cairn) (cairn_fsck_findings and on ({PROCESS}) bottomk by (cairn) (1, cairn_fsck_age_seconds))"

GATEWAY_CORES = f"sum by (cairn) {of_gateways('cairn_process_cores')}"
# Idle gateways have no series of requests yet, and an autoscaler wants a number.
REQUESTS_PER_CORE = f"(sum by (cairn) (rate(cairn_s3_requests_total[2m])) or 0 * {GATEWAY_CORES}) / {GATEWAY_CORES}"
GATEWAY_BUSY_RATIO = f"sum by (cairn) {of_gateways('rate(process_cpu_seconds_total[2m])')} / {GATEWAY_CORES}"
GATEWAY_QUEUE = f"avg by (cairn) {of_gateways('avg_over_time(cairn_s3_requests_active[2m])')}"
DISK_QUEUE_BYTES = f"avg by (cairn) ({of_disks('avg_over_time(cairn_disk_write_queue_bytes[2m])')})"

# A disk takes no writes in its last 5%. Growth is that of Cairn's own bytes, disk by disk: one that comes or goes is no jump.
ROOM_BYTES = disks_sum(f"clamp_min({DISK_AVAILABLE_BYTES} - 0.05 * cairn_disk_total_bytes, 0)")
GROWTH_BYTES_PER_SECOND = disks_sum("deriv(cairn_disk_used_bytes[6h])")
DAYS_UNTIL_FULL = f"clamp_max({ROOM_BYTES} / clamp_min({GROWTH_BYTES_PER_SECOND}, 0.001) / 86400, 3650)"
