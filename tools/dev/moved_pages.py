#!/usr/bin/env python3
"""Writes a page at each former path of the manual, with a link to its successor. The installation runs this.

    tools/dev/moved_pages.py FOLDER

Releases 0.9.0 and 0.10.0 name these pages in their messages, man pages and charts, and these sections in their alerts and examples.
"""
import os
import re
import sys
from pathlib import Path

ALERTS_PAGE = Path(__file__).resolve().parents[2] / "docs/reference/alerts.md"
SUCCESSORS = {
    "ADMIN-API.md": "reference/admin-api.md",
    "AS-CODE.md": "reference/as-code.md",
    "AUDIT.md": "reference/monitor.md#the-audit-log",
    "CHANGES.md": "reference/events.md#the-change-feed",
    "CONFIGURATION.md": "reference/configuration.md",
    "COSI.md": "reference/kubernetes.md#cosi",
    "EDGE.md": "guides/serve.md#choose-a-cache",
    "EVENTS.md": "guides/events.md",
    "FEDERATION.md": "reference/tenants.md#identity-providers",
    "FROM-MINIO.md": "guides/from-minio.md",
    "IDENTITIES.md": "guides/users.md",
    "INVENTORY.md": "reference/protect.md#inventories",
    "KMS.md": "reference/encrypt.md#kms-keys",
    "KUBERNETES.md": "guides/kubernetes.md",
    "MASTER-KEY.md": "guides/secure.md#the-master-key",
    "MONITORING.md": "guides/monitor.md",
    "QUOTAS.md": "reference/users.md#quotas",
    "REPLICATION.md": "guides/replicate.md",
    "SITES.md": "guides/sites.md",
    "TRANSFORMS.md": "guides/events.md#transform-downloads",
}
SUCCESSORS_OF_0_10 = {
    "concepts/compaction.md": "reference/plan.md#how-space-comes-back",
    "concepts/comparison.md": "guides/compare.md",
    "concepts/erasure-coding.md": "guides/guarantees.md#erasure-coding",
    "concepts/glossary.md": "reference/glossary.md",
    "concepts/guarantees.md": "guides/guarantees.md",
    "concepts/performance.md": "reference/compare.md",
    "concepts/roles.md": "guides/guarantees.md#the-three-roles",
    "concepts/scaling.md": "reference/plan.md",
    "concepts/security.md": "guides/secure.md",
    "concepts/sizing.md": "guides/plan.md",
    "features/archived-objects.md": "reference/storage-classes.md#archived-objects",
    "features/archives.md": "reference/s3.md#download-a-folder-as-an-archive",
    "features/audit.md": "reference/monitor.md#the-audit-log",
    "features/bucket-grants.md": "guides/users.md",
    "features/caching.md": "guides/serve.md#choose-a-cache",
    "features/change-feed.md": "reference/events.md#the-change-feed",
    "features/compression.md": "guides/storage-classes.md#compress-a-bucket",
    "features/conditional-edits.md": "reference/s3.md#conditional-edits",
    "features/console.md": "reference/quick-start.md#the-web-console",
    "features/encryption.md": "guides/encrypt.md",
    "features/etags.md": "reference/s3.md#etags-without-md5",
    "features/events.md": "guides/events.md",
    "features/federation.md": "reference/tenants.md#identity-providers",
    "features/files.md": "reference/quick-start.md#files",
    "features/iam.md": "guides/tenants.md",
    "features/inventory.md": "reference/protect.md#inventories",
    "features/jobs.md": "reference/protect.md#batch-jobs",
    "features/kms.md": "reference/encrypt.md#kms-keys",
    "features/lifecycle.md": "guides/protect.md#expire-old-data",
    "features/media.md": "reference/storage-classes.md#media",
    "features/migration.md": "guides/from-minio.md",
    "features/quotas.md": "reference/users.md#quotas",
    "features/replication.md": "guides/replicate.md",
    "features/sites.md": "guides/sites.md",
    "features/storage-classes.md": "guides/storage-classes.md",
    "features/tiering.md": "guides/storage-classes.md#tier-data-to-another-store",
    "features/transforms.md": "guides/events.md#transform-downloads",
    "features/users.md": "guides/users.md",
    "features/veeam.md": "guides/recipes.md#veeam",
    "features/versioning.md": "guides/protect.md",
    "features/websites.md": "guides/serve.md",
    "operate/add-capacity.md": "guides/hardware.md#add-a-machine-or-a-disk",
    "operate/alerts.md": "reference/alerts.md",
    "operate/as-code.md": "reference/as-code.md",
    "operate/backup.md": "guides/backup.md",
    "operate/certificates.md": "reference/secure.md#cluster-certificates",
    "operate/change-addresses.md": "reference/cluster.md#names-and-addresses",
    "operate/console.md": "reference/console.md",
    "operate/container.md": "guides/install.md#run-a-container",
    "operate/cosi.md": "reference/kubernetes.md#cosi",
    "operate/deploy-cluster.md": "guides/cluster.md",
    "operate/failing-links.md": "reference/status.md#failing-links",
    "operate/failure-tolerance.md": "guides/status.md#see-what-may-fail",
    "operate/full-disks.md": "guides/status.md#free-space-on-full-disks",
    "operate/kubernetes.md": "guides/kubernetes.md",
    "operate/load-balancer.md": "guides/cluster.md#add-a-load-balancer",
    "operate/lost-majority.md": "guides/restore.md",
    "operate/lost-objects.md": "guides/restore.md#recover-unreadable-objects",
    "operate/maintenance.md": "guides/hardware.md#restart-a-machine",
    "operate/master-key.md": "guides/secure.md#the-master-key",
    "operate/monitoring.md": "guides/monitor.md",
    "operate/outbound.md": "reference/outbound.md",
    "operate/ransomware.md": "guides/recipes.md#backups-that-ransomware-cannot-destroy",
    "operate/recovery.md": "guides/status.md#find-the-procedure",
    "operate/rejoin-node.md": "reference/separate-roles.md#rejoin-a-storage-node",
    "operate/remove-node.md": "reference/separate-roles.md#drain-a-storage-node",
    "operate/repair.md": "guides/status.md#follow-a-repair",
    "operate/replace-disk.md": "guides/hardware.md#replace-a-disk",
    "operate/replace-machine.md": "guides/hardware.md#replace-a-machine",
    "operate/replace-voter.md": "reference/separate-roles.md#replace-a-voter",
    "operate/resource-limits.md": "reference/plan.md#memory",
    "operate/restore-remote.md": "reference/restore.md#from-a-remote-backup",
    "operate/restore.md": "guides/restore.md",
    "operate/root-keys.md": "guides/secure.md#root-keys",
    "operate/run-server.md": "guides/install.md",
    "operate/separate-roles.md": "reference/separate-roles.md",
    "operate/server-to-cluster.md": "guides/cluster.md#convert-a-single-server",
    "operate/service.md": "guides/install.md#start-the-service",
    "operate/speedtest.md": "guides/monitor.md#find-out-why-it-is-slow",
    "operate/status.md": "guides/status.md",
    "operate/support-bundle.md": "guides/monitor.md#report-a-problem",
    "operate/tls.md": "guides/secure.md#serve-https",
    "operate/traces.md": "reference/monitor.md#traces",
    "operate/upgrade-scheme.md": "guides/hardware.md#upgrade-the-erasure-scheme",
    "operate/upgrade.md": "guides/upgrade.md",
    "operate/velero.md": "guides/recipes.md#velero",
    "operate/verify.md": "guides/status.md#verify-stored-data",
    "reference/migration.md": "reference/from-minio.md",
    "reference/replication.md": "reference/replicate.md",
    "start/ci.md": "guides/clients.md#use-cairn-as-the-s3-of-your-tests",
    "start/clients.md": "guides/clients.md",
    "start/first-hour.md": "guides/quick-start.md#work-with-files",
    "start/from-minio.md": "guides/from-minio.md",
    "start/install.md": "guides/install.md",
    "start/migrate-users.md": "reference/from-minio.md#import-of-users",
    "start/minio-same-disks.md": "reference/from-minio.md#on-the-same-disks",
    "start/minio-unlisted-keys.md": "guides/from-minio.md#find-keys-that-minio-does-not-list",
    "start/profiles.md": "reference/quick-start.md#profiles",
    "start/quick-start.md": "guides/quick-start.md",
    "start/recipes.md": "reference/recipes.md",
    "start/tested-clients.md": "reference/tested-clients.md",
}
ALERTS_BY_SECTION = {
    "A process is down": ["CairnProcessDown", "CairnStoreDown", "CairnNotReady"],
    "Open files run out": ["CairnOpenFilesNearLimit"],
    "A certificate ends": ["CairnCertificateEnds", "CairnAuthorityEnds"],
    "Requests fail or are slow": ["CairnRequestsFail", "CairnRequestsSlow"],
    "Overload": ["CairnOverloaded"],
    "Space runs out": ["CairnWritesRefused", "CairnDiskNearlyFull", "CairnDiskFull", "CairnStoreFillsUp"],
    "A quota is full": ["CairnQuotaFull"],
    "A disk is lost": ["CairnDiskDown"],
    "Data is not at full strength": ["CairnRepairStalls", "CairnDataUnreadable"],
    "A check is late or has findings": ["CairnScrubLate", "CairnFsckFindings", "CairnFsckLate"],
    "Voters are in trouble": ["CairnNoLeader", "CairnLeaderChangesOften", "CairnMetadataBehind", "CairnMetadataDiskSlow"],
    "Changes wait or are lost": ["CairnChangesWait", "CairnJournalNearlyFull", "CairnChangesLost", "CairnEventsPassedOver",
                                 "CairnReplicationFails", "CairnSiteBehind"],
    "Records of a log are lost": ["CairnAuditLost", "CairnAccessLogLost"],
    "A key service fails": ["CairnKeyServiceFails"],
    "Lifecycle rules": ["CairnLifecycleWaits"],
    "Rules do not fit": ["CairnServerOlderThanRules", "CairnScrapeMislabeled"],
}
OPERATIONS_START = """# Operations

This page has been split into [guides](README.md#operate). The messages and alerts of releases up to format level 10
refer to the sections below.

## Runbooks

See [Deploy a cluster](guides/cluster.md) and [Restore the metadata](guides/restore.md).

## A balancer

See [Add a load balancer](guides/cluster.md#add-a-load-balancer).
"""


def moved_text(name: str, successor: str) -> str:
    def link(target: str) -> str:
        return f"[{target}]({os.path.relpath(target, os.path.dirname(name) or '.')})"
    text = f"This page has moved to {link(successor)}.\n"
    if successor.startswith("guides/"):
        text += f"Its details are in {link(successor.replace('guides/', 'reference/').partition('#')[0])}.\n"
    return text


def pages() -> dict[str, str]:
    texts = {name: moved_text(name, successor) for name, successor in (SUCCESSORS | SUCCESSORS_OF_0_10).items()}
    texts["OPERATIONS.md"] = OPERATIONS_START
    for title, alerts in ALERTS_BY_SECTION.items():
        texts["OPERATIONS.md"] += f"\n## {title}\n\n" + "".join(f"- [{alert}](reference/alerts.md#{alert.lower()})\n" for alert in alerts)
    for alert in re.findall(r"^### (Cairn\w+)$", ALERTS_PAGE.read_text(encoding="utf-8"), re.M):
        texts["operate/alerts.md"] += f"\n## {alert}\n\nSee [{alert}](../reference/alerts.md#{alert.lower()}).\n"
    return texts


def main() -> None:
    folder = Path(sys.argv[1])
    for name, text in pages().items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
