# For `promtool test rules`, with the times that are shipped: the alerts whose faults run_watch.py cannot stage, and what must hold over hours.
rule_files: [cairn-rules.yml]
evaluation_interval: 1m
tests:
  - name: compaction falls behind at one voter
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_flushed_files{cairn="a",job="j",instance="v1"}', values: '29x10 30x30'}
      - {series: 'cairn_metadata_flushed_files{cairn="a",job="j",instance="v2"}', values: '29x41'}
    alert_rule_test:
      - {eval_time: 24m, alertname: CairnMetadataDiskSlow}
      - eval_time: 27m
        alertname: CairnMetadataDiskSlow
        exp_alerts:
          - exp_labels: {cairn: a, job: j, instance: v1, severity: warning}
            exp_annotations:
              summary: "Compaction at v1 is falling behind, so writes are throttled."
              runbook: reference/alerts.md#cairnmetadatadiskslow

  - name: a scrub that is ten days overdue is late, and one that rests for ten days is not
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x70'}
      - {series: 'cairn_disk_info{cairn="a",job="j",instance="v1",disk="small",node="s1",path="/d1"}', values: '1x70'}
      - {series: 'cairn_disk_info{cairn="a",job="j",instance="v1",disk="large",node="s1",path="/d2"}', values: '1x70'}
      - {series: 'cairn_disk_scrub_overdue_seconds{cairn="a",job="j",instance="v1",disk="small"}', values: '0x70'}
      - {series: 'cairn_disk_scrub_overdue_seconds{cairn="a",job="j",instance="v1",disk="large"}', values: '864000x70'}
      - {series: 'cairn_disk_scrub_age_seconds{cairn="a",job="j",instance="v1",disk="small"}', values: '864000x70'}
      - {series: 'cairn_disk_scrub_age_seconds{cairn="a",job="j",instance="v1",disk="large"}', values: '864000x70'}
    alert_rule_test:
      - eval_time: 65m
        alertname: CairnScrubLate
        exp_alerts:
          - exp_labels: {cairn: a, disk: large, node: s1, path: /d2, severity: warning}
            exp_annotations:
              summary: "The scrub of the disk s1:/d2 is not catching up: it is overdue by 10d 0h 0m 0s."
              runbook: reference/alerts.md#cairnscrublate

  - name: a scrub that has missed its period is overdue
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x70'}
      - {series: 'cairn_disk_info{cairn="a",job="j",instance="v1",disk="slow",node="s1",path="/d1"}', values: '1x70'}
      - {series: 'cairn_disk_info{cairn="a",job="j",instance="v1",disk="fast",node="s1",path="/d2"}', values: '1x70'}
      - {series: 'cairn_disk_scrub_overdue_seconds{cairn="a",job="j",instance="v1",disk="slow"}', values: '86400x70'}
      - {series: 'cairn_disk_scrub_overdue_seconds{cairn="a",job="j",instance="v1",disk="fast"}', values: '0x70'}
    alert_rule_test:
      - eval_time: 65m
        alertname: CairnScrubOverdue
        exp_alerts:
          - exp_labels: {cairn: a, disk: slow, node: s1, path: /d1, severity: warning}
            exp_annotations:
              summary: The scrub of the disk s1:/d1 is overdue by 1d 0h 0m 0s.
              runbook: reference/alerts.md#cairnscruboverdue

  - name: a cluster that cannot lose a machine is named, but no single server
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x90'}
      - {series: 'cairn_metadata_leader{cairn="b",job="j",instance="s"}', values: '1x90'}
      - {series: 'cairn_process_info{cairn="a",job="j",instance="v1",role="metadata"}', values: '1x90'}
      - {series: 'cairn_process_info{cairn="b",job="j",instance="s",role="server"}', values: '1x90'}
      - {series: 'cairn_failures_tolerated{cairn="a",job="j",instance="v1",of="service",domain="machine"}', values: '1x20 0x70'}
      - {series: 'cairn_failures_tolerated{cairn="a",job="j",instance="v1",of="service",domain="zone"}', values: '0x90'}
      - {series: 'cairn_failures_tolerated{cairn="b",job="j",instance="s",of="service",domain="machine"}', values: '0x90'}
    alert_rule_test:
      - {eval_time: 70m, alertname: CairnNoMachineTolerance}
      - eval_time: 85m
        alertname: CairnNoMachineTolerance
        exp_alerts:
          - exp_labels: {cairn: a, severity: warning}
            exp_annotations:
              summary: "The loss of one machine could lose data, or interrupt reads or writes."
              runbook: reference/alerts.md#cairnnomachinetolerance

  - name: failing links cut a gateway off
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x10'}
      - {series: 'cairn_links_failing{cairn="a",job="j",instance="v1",state="unreachable"}', values: '2x10'}
      - {series: 'cairn_links_failing{cairn="a",job="j",instance="v1",state="slow"}', values: '0x10'}
      - {series: 'cairn_gateways_failing{cairn="a",job="j",instance="v1"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 6m
        alertname: CairnLinksFail
        exp_alerts:
          - exp_labels: {cairn: a, state: unreachable, severity: warning}
            exp_annotations:
              summary: "Links between running processes that are unreachable: 2."
              runbook: reference/alerts.md#cairnlinksfail
      - eval_time: 3m
        alertname: CairnGatewayCutOff
        exp_alerts:
          - exp_labels: {cairn: a, severity: critical}
            exp_annotations:
              summary: "Gateways that cannot read or write because of failing links: 1."
              runbook: reference/alerts.md#cairngatewaycutoff

  - name: a zone and a witness are offline
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x10'}
      - {series: 'cairn_zones_offline{cairn="a",job="j",instance="v1"}', values: '1x10'}
      - {series: 'cairn_witnesses_offline{cairn="a",job="j",instance="v1"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 3m
        alertname: CairnZoneOffline
        exp_alerts:
          - exp_labels: {cairn: a, severity: critical}
            exp_annotations:
              summary: "Zones that are offline: 1."
              runbook: reference/alerts.md#cairnzoneoffline
      - eval_time: 6m
        alertname: CairnWitnessOffline
        exp_alerts:
          - exp_labels: {cairn: a, severity: warning}
            exp_annotations:
              summary: "Witnesses that are offline: 1."
              runbook: reference/alerts.md#cairnwitnessoffline

  - name: a full medium is named
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x5'}
      - {series: 'cairn_medium_writes_refused{cairn="a",job="j",instance="v1",medium="nvme"}', values: '1x5'}
      - {series: 'cairn_medium_writes_refused{cairn="a",job="j",instance="v1",medium="hdd"}', values: '0x5'}
    alert_rule_test:
      - eval_time: 4m
        alertname: CairnMediumRefusesWrites
        exp_alerts:
          - exp_labels: {cairn: a, medium: nvme, severity: critical}
            exp_annotations:
              summary: "A class cannot store new objects: the nvme disks are full, or too few are writable."
              runbook: reference/alerts.md#cairnmediumrefuseswrites

  - name: a lost disk is one alert for two voters, and lasts through a minute without a leader
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x6 stale'}
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v2"}', values: '0x7 1x5'}
      - {series: 'cairn_disk_up{cairn="a",job="j",instance="v1",disk="x"}', values: '0x6 stale'}
      - {series: 'cairn_disk_up{cairn="a",job="j",instance="v2",disk="x"}', values: '0x13'}
      - {series: 'cairn_disk_info{cairn="a",job="j",instance="v1",disk="x",node="s1",path="/d1"}', values: '1x6 stale'}
      - {series: 'cairn_disk_info{cairn="a",job="j",instance="v2",disk="x",node="s1",path="/d1"}', values: '_x9 1x4'}
    promql_expr_test:
      - eval_time: 10m
        expr: count_over_time(ALERTS{alertname="CairnDiskDown",alertstate="firing"}[5m30s])
        exp_samples:
          - labels: '{alertname="CairnDiskDown",alertstate="firing",cairn="a",disk="x",node="s1",path="/d1",severity="warning"}'
            value: 6

  - name: 864 MB above the reserve at 1 kB a second are ten days, whatever a follower says
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v1"}', values: '1x10'}
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="v2"}', values: '0x10'}
      - {series: 'cairn_disk_total_bytes{cairn="a",job="j",instance="v1",disk="x"}', values: '2e9x10'}
      - {series: 'cairn_disk_total_bytes{cairn="a",job="j",instance="v2",disk="x"}', values: '2e9x10'}
      - {series: 'cairn_disk_free_bytes{cairn="a",job="j",instance="v1",disk="x"}', values: '482e6x10'}
      - {series: 'cairn_disk_dead_bytes{cairn="a",job="j",instance="v1",disk="x"}', values: '482e6x10'}
      - {series: 'cairn_disk_free_bytes{cairn="a",job="j",instance="v2",disk="x"}', values: '1e9x10'}
      - {series: 'cairn_disk_dead_bytes{cairn="a",job="j",instance="v2",disk="x"}', values: '1e9x10'}
      - {series: 'cairn_disk_used_bytes{cairn="a",job="j",instance="v1",disk="x"}', values: '0+60000x10'}
      - {series: 'cairn_disk_used_bytes{cairn="a",job="j",instance="v2",disk="x"}', values: '0+90000x10'}
    promql_expr_test:
      - {eval_time: 10m, expr: 'round(cairn:days_until_full:deriv6h, 0.5)', exp_samples: [{labels: '{cairn="a"}', value: 10}]}

  - name: 600 requests a second at gateways of 2 and 4 cores are 100 a core; a voter's cores do not count
    interval: 1m
    input_series:
      - {series: 'cairn_process_info{cairn="a",job="j",instance="g1",role="gateway"}', values: '1x5'}
      - {series: 'cairn_process_info{cairn="a",job="j",instance="g2",role="gateway"}', values: '1x5'}
      - {series: 'cairn_process_info{cairn="a",job="j",instance="v1",role="metadata"}', values: '1x5'}
      - {series: 'cairn_process_cores{cairn="a",job="j",instance="g1"}', values: '2x5'}
      - {series: 'cairn_process_cores{cairn="a",job="j",instance="g2"}', values: '4x5'}
      - {series: 'cairn_process_cores{cairn="a",job="j",instance="v1"}', values: '8x5'}
      - {series: 'cairn_s3_requests_total{cairn="a",job="j",instance="g1"}', values: '0+36000x5'}
      - {series: 'cairn_process_info{cairn="idle",job="j",instance="s",role="server"}', values: '1x5'}
      - {series: 'cairn_process_cores{cairn="idle",job="j",instance="s"}', values: '2x5'}
    promql_expr_test:
      - eval_time: 5m
        expr: round(cairn:gateway_requests_per_core:rate2m)
        exp_samples: [{labels: '{cairn="a"}', value: 100}, {labels: '{cairn="idle"}', value: 0}]

  - name: an older leader, in an upgrade, is not no leader
    interval: 1m
    input_series:
      - {series: 'cairn_raft_term{cairn="a",job="j",instance="old"}', values: '3x5'}
      - {series: 'cairn_raft_term{cairn="a",job="j",instance="new"}', values: '3x5'}
      - {series: 'cairn_process_info{cairn="a",job="j",instance="new",role="metadata"}', values: '1x5'}
      - {series: 'cairn_metadata_leader{cairn="a",job="j",instance="new"}', values: '0x5'}
    alert_rule_test:
      - {eval_time: 5m, alertname: CairnNoLeader}

  - name: a key service that goes on failing, and one that an idle gateway has missed once
    interval: 1m
    input_series:
      - {series: 'cairn_key_service_failing{cairn="a",job="j",instance="v1",service="safe"}', values: '1x10'}
      - {series: 'cairn_key_service_failures_total{cairn="a",job="j",instance="v1",service="safe"}', values: '1+30x10'}
      - {series: 'cairn_key_service_failing{cairn="a",job="j",instance="g1",service="far"}', values: '0 1x9'}
      - {series: 'cairn_key_service_failures_total{cairn="a",job="j",instance="g1",service="far"}', values: '0 1x9'}
    alert_rule_test:
      - eval_time: 7m
        alertname: CairnKeyServiceFails
        exp_alerts:
          - exp_labels: {cairn: a, service: safe, severity: critical}
            exp_annotations:
              summary: The key service safe is unreachable, is sealed, or rejects the credentials.
              runbook: reference/alerts.md#cairnkeyservicefails

  - name: a tier that keeps failing, one that failed briefly, and a damaged bundle
    interval: 1m
    input_series:
      - {series: 'cairn_tier_failing{cairn="a",job="j",instance="v1",class="COLD"}', values: '1x10'}
      - {series: 'cairn_tier_failing{cairn="a",job="j",instance="v1",class="GLACIER"}', values: '0x4 1x2 0x3'}
      - {series: 'cairn_tier_damaged_reads_total{cairn="a",job="j",instance="g1"}', values: '0 0 1x8'}
    promql_expr_test:
      - eval_time: 7m
        expr: count by (alertname, class) (ALERTS{alertname=~"CairnTier.*",alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="CairnTierFails",class="COLD"}', value: 1}
          - {labels: '{alertname="CairnTierDamaged"}', value: 1}

  - name: a remote backup is old by its own interval
    interval: 1m
    input_series:
      - {series: 'cairn_remote_backup_age_seconds{cairn="a",job="j",instance="v1"}', values: '8000+60x20'}
      - {series: 'cairn_remote_backup_interval_seconds{cairn="a",job="j",instance="v1"}', values: '3600x20'}
      - {series: 'cairn_remote_backup_age_seconds{cairn="b",job="j",instance="v2"}', values: '8000+60x20'}
      - {series: 'cairn_remote_backup_interval_seconds{cairn="b",job="j",instance="v2"}', values: '86400x20'}
    promql_expr_test:
      - eval_time: 19m
        expr: count by (cairn) (ALERTS{alertname="CairnRemoteBackupOld",alertstate="firing"})
        exp_samples:
          - {labels: '{cairn="a"}', value: 1}

  - name: a metadata backup that stays behind, and one that pauses for an election
    interval: 1m
    input_series:
      - {series: 'cairn_metadata_backup_current{cairn="a",job="j",instance="v1"}', values: '0x20'}
      - {series: 'cairn_metadata_backup_current{cairn="b",job="j",instance="v2"}', values: '1x17 0x2'}
    promql_expr_test:
      - eval_time: 19m
        expr: count by (cairn) (ALERTS{alertname="CairnMetadataBackupBehind",alertstate="firing"})
        exp_samples:
          - {labels: '{cairn="a"}', value: 1}

  - name: deletions that stay stopped, and those that pause after a restart
    interval: 1m
    input_series:
      - {series: 'cairn_tier_owned{cairn="a",job="j",instance="v1",class="COLD"}', values: '0x70'}
      - {series: 'cairn_tier_owned{cairn="a",job="j",instance="v1",class="GLACIER"}', values: '1x60 0x10'}
    promql_expr_test:
      - eval_time: 65m
        expr: count by (class) (ALERTS{alertname="CairnTierDeletionsStopped",alertstate="firing"})
        exp_samples:
          - {labels: '{class="COLD"}', value: 1}

  - name: a certificate authority that expires in 100 days, and one that has years left
    interval: 1m
    input_series:
      - {series: 'cairn_ca_expiry_seconds{cairn="a",job="j",instance="v1"}', values: '8647200x120'}
      - {series: 'cairn_ca_expiry_seconds{cairn="b",job="j",instance="v2"}', values: '300000000x120'}
    promql_expr_test:
      - eval_time: 2h
        expr: count by (cairn) (ALERTS{alertname="CairnAuthorityEnds",alertstate="firing"})
        exp_samples:
          - {labels: '{cairn="a"}', value: 1}

  - name: an HTTPS certificate that expires in 13 days, and one that has 15
    interval: 1m
    input_series:
      - {series: 'cairn_https_certificate_expiry_seconds{cairn="a",job="j",instance="g1"}', values: '1130400x120'}
      - {series: 'cairn_https_certificate_expiry_seconds{cairn="a",job="j",instance="g2"}', values: '1303200x120'}
    promql_expr_test:
      - eval_time: 2h
        expr: count by (instance) (ALERTS{alertname="CairnHttpsCertificateEnds",alertstate="firing"})
        exp_samples:
          - {labels: '{instance="g1"}', value: 1}
