#include "server/config/option_rows.h"

#include <stdio.h>
#include <string.h>

#define ADMIN_PORT (SERVER_ALL | SERVER_METADATA | SERVER_GATEWAY)
#define KEEPS_SECRET (SERVER_ALL | SERVER_METADATA | SERVER_CLUSTER_INIT)

#define TO(field) .member = offsetof(struct server_options, field)
#define INSTEAD_OF(field) .instead = offsetof(struct server_options, field)
#define LIST(field, count, max) TO(field), .list_count = offsetof(struct server_options, count), .list_max = (max)

const struct option_row option_rows[OPTION_ROWS_MAX] = {
    { "data", "DIR", OPTION_PATH, .commands = SERVER_ROLES | SERVER_ONCE, TO(data),
      .help = "directory for the identity, certificate and key of this process; a voter also keeps its log and state there",
      .more = "It is created if it does not exist.", .example = "/var/lib/cairn/{role}" },
    { "dir", "DIR", OPTION_PATH, OPTION_FILE, SERVER_ALL | SERVER_STORAGE_NODE, LIST(dirs, dir_count, SERVER_DIRS_MAX),
      .help = "a data directory, ideally on its own disk; repeat the key for each directory",
      .more = "At least one is required. On the command line, directories are the arguments.", .example = "/srv/cairn/d1" },
    { "listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_PORTS | SERVER_METADATA_REBUILD, TO(listen),
      .help = "address to listen on for the other processes of the cluster", .example = "10.0.0.2:7000" },
    { "advertise", "ADDR:PORT", OPTION_REACHABLE, .commands = SERVER_PORTS | SERVER_METADATA_REBUILD, TO(advertise),
      .help = "address that the other processes connect to, if it differs from --listen",
      .more = "Here and in --join, ADDR may be a host name, which is resolved for each connection.", .example = "192.0.2.2:7000" },
    { "join", "ADDR:PORT,...", OPTION_ADDRESSES, .commands = SERVER_ROLES, LIST(join, join_count, SERVER_JOIN_MAX),
      .help = "voters to contact when joining with a token, and whenever no known voter is the leader",
      .example = "10.0.0.1:7000,10.0.0.3:7000" },
    { "token", "TOKEN", OPTION_TEXT, .commands = SERVER_ROLES, TO(token), INSTEAD_OF(token_file),
      .help = "join token from 'cairn token create', needed only once. Prefer --token-file: other users can briefly see the command "
              "line",
      .example = "cairn-token-1." },
    { "token-file", "FILE", OPTION_PATH, .commands = SERVER_ROLES, TO(token_file), INSTEAD_OF(token),
      .help = "file that holds the join token; it may be deleted after the process has joined", .example = "/etc/cairn/{role}.token" },
    { "name", "NAME", OPTION_LABEL, .commands = SERVER_ROLES | SERVER_CLUSTER_INIT | SERVER_METADATA_REBUILD, TO(name),
      .help = "name of this process in listings", .otherwise = "role and id", .example = "{role}-1" },
    { "certificate-life", "DURATION", OPTION_DURATION, .commands = SERVER_METADATA, TO(certificate_life_s), .least = "10s", .most = "365d",
      .initial = "90d", .help = "lifetime of the certificates that this voter issues; they are renewed when a third of it remains" },
    { "repair-wait", "DURATION", OPTION_DURATION, .commands = SERVER_ALL | SERVER_METADATA, TO(repair_wait_s), .least = "5s", .most = "30d",
      .initial = "10m", .help = "how long a disk may be offline before its data is rebuilt on other disks" },
    { "fsck-every", "DURATION", OPTION_DURATION, .commands = SERVER_ALL | SERVER_METADATA, TO(fsck_every_s), .least = "5s", .most = "365d",
      .initial = "24h", .help = "how often metadata and shards are checked against each other",
      .more = "In a cluster, the leader runs the check." },
    { "lifecycle-day", "DURATION", OPTION_DURATION, .commands = SERVER_ALL | SERVER_METADATA, TO(lifecycle_day_s), .least = "1s",
      .most = "24h", .initial = "24h",
      .help = "length of a day in lifecycle rules; shorten it only for tests, because objects then expire sooner",
      .more = "In a cluster, the leader's value applies, so give all voters the same one." },
    { "cost-per-gib-month", "PRICE", OPTION_PRICE, .commands = SERVER_ALL | SERVER_METADATA, TO(cost_per_gib_month),
      .help = "price that 'cairn usage' applies to one GiB stored for a month, in any currency", .otherwise = "no costs are shown",
      .more = "In a cluster, the leader's value applies, so give all voters the same one.", .example = "0.02" },
    { "zone", "NAME", OPTION_LABEL, .commands = SERVER_ROLES, TO(zone),
      .help = "failure domain: at most m shards of an extent are placed in one zone, and a gateway prefers the voters in its own zone",
      .more = "Shards of one extent are spread over zones, then racks, then nodes. A storage node stays in the zone that it joined in.",
      .example = "a" },
    { "metadata-reads", "auto|leader|spread", OPTION_WORD, .commands = SERVER_GATEWAY, TO(metadata_reads), .initial = "auto",
      .help = "which voters answer reads; every mode is linearizable. auto uses the voters in this zone: the leader first, and all of "
              "them under load",
      .more = "The mode spread always uses all voters in turn." },
    { "rack", "NAME", OPTION_LABEL, .commands = SERVER_STORAGE_NODE, TO(rack), .help = "failure domain within the zone", .example = "r1" },
    { "s3-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_FRONT, TO(s3_listen), .initial = "127.0.0.1:9000",
      .help = "address of the S3 API" },
    { "admin-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = ADMIN_PORT, TO(admin_listen), .initial = "127.0.0.1:9001",
      .help = "address of the admin API, health checks and metrics" },
    { "console", "on|off", OPTION_WORD, .commands = SERVER_FRONT, TO(console), .initial = "on",
      .help = "serve the web console on the admin port" },
    { "console-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_FRONT, TO(console_listen), .otherwise = "none",
      .help = "also serve the console on this address, without health checks and metrics",
      .more = "It may have the admin port's number. The address in --admin-listen then remains the admin port.",
      .example = "0.0.0.0:9090" },
    { "console-url", "URL", OPTION_TEXT, .commands = SERVER_FRONT, TO(console_url), .otherwise = "the same host, with the console's port",
      .help = "where to send a browser that opens the S3 port", .example = "https://admin.example.org/cairn/" },
    { "s3-url", "URL", OPTION_TEXT, .commands = SERVER_FRONT, TO(s3_url), .otherwise = "the console's host, with the S3 port",
      .help = "public address of the S3 API, for the console's downloads, previews and share links", .example = "https://s3.example.org" },
    { "erasure", "K+M", OPTION_CODE, .commands = SERVER_ALL,
      .help = "K data and M parity shards; any M disks may be lost. The first start stores it, and a later change applies only to new "
              "buckets",
      .otherwise = "depends on the number of directories",
      .more = "The defaults for one to five directories are 1+0, 1+1, 2+1, 2+2 and 3+2. Six or more use 4+2, and twelve or more use "
              "8+4.",
      .example = "4+2" },
    { "erasure", "K+M", OPTION_CODE, .commands = SERVER_CLUSTER_INIT,
      .help = "K data and M parity shards of new buckets; any M disks may be lost", .otherwise = "4+2", .example = "4+2" },
    { "region", "NAME", OPTION_REGION, .commands = SERVER_FRONT, TO(region), .initial = "us-east-1",
      .help = "region that clients must sign their requests for" },
    { "any-region", NULL, OPTION_SWITCH, .commands = SERVER_FRONT, TO(any_region), .help = "accept signatures for every region" },
    { "signature-v2", "on|off", OPTION_WORD, .commands = SERVER_FRONT, TO(signature_v2), .initial = "on",
      .help = "accept Signature Version 2, which boto3 uses by default for presigned URLs and forms" },
    { "minio-admin", "on|off", OPTION_WORD, .commands = SERVER_FRONT, TO(minio_admin), .initial = "on",
      .help = "serve `mc admin` on the S3 port, for root and operators" },
    { "compat", "aws|minio", OPTION_WORD, .commands = SERVER_FRONT, TO(compat), .otherwise = "as stored", .example = "minio",
      .help = "which behavior to follow where AWS and MinIO differ; the store remembers the choice",
      .more = "A store that is first started with MINIO_ROOT_USER uses minio; any other uses aws. Other gateways pick up a change when "
              "they restart." },
    { "bucket-defaults", "classic|aws", OPTION_WORD, .commands = SERVER_FRONT, TO(bucket_defaults), .initial = "classic",
      .help = "initial settings of new buckets. classic: private ACLs that can be changed; aws: ACLs disabled, public access and SSE-C "
              "blocked",
      .more = "With classic, objects belong to the account that writes them. With aws, ownership is BucketOwnerEnforced, and uploads to"
              " any bucket use SSE-S3 unless the request or the bucket selects another mode." },
    { "bucket-etag", "md5|opaque", OPTION_WORD, .commands = SERVER_FRONT, TO(bucket_etag), .initial = "md5",
      .help = "kind of ETag in new buckets. opaque skips MD5 unless the client sends one, which saves a fifth of a large upload's CPU "
              "time",
      .more = "Use 'cairn bucket etag' to change an existing bucket." },
    { "encryption", "on|off", OPTION_WORD, .commands = SERVER_FRONT | SERVER_METADATA, TO(encryption), .initial = "off",
      .help = "encrypt every new object, with SSE-S3 unless the request or the bucket selects another mode",
      .more = "In a cluster, set it on every gateway, and also on the voters, because their jobs write reports." },
    { "key-cache", "DURATION", OPTION_DURATION, .commands = SERVER_FRONT | SERVER_METADATA, TO(key_cache_s), .least = "1s", .most = "24h",
      .initial = "5m", .help = "how long a key from an external key service is cached" },
    { "trusted-proxies", "RANGES", OPTION_RANGES, .commands = SERVER_FRONT, TO(trusted_proxies), .otherwise = "none",
      .help = "trust X-Forwarded-Proto from these addresses, for aws:SecureTransport and for customer-provided keys (SSE-C)",
      .more = "The proxy must replace the header that a client sends.", .example = "10.0.0.0/24" },
    { "client-address-header", "NAME", OPTION_LABEL, .commands = SERVER_FRONT, TO(client_address_header), .otherwise = "none",
      .help = "take the client's address from this header of a trusted proxy, for aws:SourceIp, events, access logs and the audit",
      .more = "The last address that is not a trusted proxy counts.", .example = "X-Forwarded-For" },
    { "ignore-headers", "NAMES", OPTION_TEXT, .commands = SERVER_FRONT, TO(ignore_headers), .otherwise = "none",
      .help = "accept writes with these unknown x-amz- headers, separated by commas, instead of answering 501",
      .example = "x-amz-proxy-trace" },
    { "master-key-file", "FILE", OPTION_PATH, .commands = KEEPS_SECRET, TO(master_key_file), .otherwise = "none",
      .help = "encrypt the root keys and the cluster secret with the key in this file, from 'cairn master-key create'; every later "
              "start needs it",
      .more = "Keep it on a different disk from the data, and keep a copy elsewhere.", .example = "/etc/cairn/master.key" },
    { "old-master-key-file", "FILE", OPTION_PATH, .commands = KEEPS_SECRET, TO(old_master_key_file),
      .help = "the previous master key file; give it for one start to change the key file or to stop using one",
      .example = "/etc/cairn/master.key.old" },
    { "recovery-file", "FILE", OPTION_PATH, .commands = KEEPS_SECRET | SERVER_METADATA_REBUILD, TO(recovery_file),
      .help = "file from 'cairn recovery export'; needed once, after the master key or all voters were lost",
      .example = "/run/cairn/recovery" },
    { "domain", "NAME", OPTION_DOMAIN, .commands = SERVER_FRONT, LIST(domains, domain_count, SERVER_DOMAINS_MAX),
      .help = "base domain for virtual-hosted buckets; may be repeated", .example = "s3.example.org" },
    { "website-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_FRONT, TO(website_listen),
      .help = "address on which buckets are served as websites", .otherwise = "disabled",
      .more = "A bucket needs a website configuration, and its policy or ACL must allow anonymous reads.", .example = "0.0.0.0:8080" },
    { "website-domain", "NAME", OPTION_DOMAIN, .commands = SERVER_FRONT, LIST(website_domains, website_domain_count, SERVER_DOMAINS_MAX),
      .help = "base domain for websites at BUCKET.NAME; may be repeated. Any other host name is taken as a bucket name",
      .example = "web.example.org" },
    { "tls-cert", "FILE", OPTION_PATH, .commands = ADMIN_PORT, .not_from_common = SERVER_METADATA, TO(tls_cert),
      .help = "serve HTTPS on the S3 and admin ports with this PEM certificate chain; SIGHUP reloads it",
      .more = "A voter ignores this key and tls-key in [common]: give them in [metadata].", .otherwise = "plain http",
      .example = "/etc/cairn/tls/cert.pem" },
    { "tls-key", "FILE", OPTION_PATH, .commands = ADMIN_PORT, .not_from_common = SERVER_METADATA, TO(tls_key),
      .help = "private key for --tls-cert, in PEM format", .example = "/etc/cairn/tls/key.pem" },
    { "tls-self-signed", NULL, OPTION_SWITCH, .commands = SERVER_ALL, TO(tls_self_signed),
      .help = "serve HTTPS with a self-signed certificate, for a trial",
      .more = "The server stores it in a data directory and prints its path. Clients use that file as their CA." },
    { "tls-client-certificates", NULL, OPTION_SWITCH, .commands = SERVER_FRONT, TO(tls_asks_clients),
      .help = "ask clients for a certificate, which they can exchange for temporary keys",
      .more = "Clients without a certificate are still served. TLS session resumption is disabled." },
    { "start-without", "DIR", OPTION_PATH, .commands = SERVER_ALL, LIST(start_without, start_without_count, SERVER_DIRS_MAX),
      .help = "start even though half or more of the known directories are missing; repeat it for each missing directory",
      .example = "/srv/cairn/d2" },
    { "cache", "DIR", OPTION_PATH, .commands = SERVER_GATEWAY, TO(cache), .otherwise = "none",
      .help = "cache object data in this directory",
      .more = "Use it on a gateway that is far from the storage nodes. The directory is created if it does not exist.",
      .example = "/var/lib/cairn/cache" },
    { "cache-size", "SIZE", OPTION_SIZE, .commands = SERVER_GATEWAY, TO(cache_bytes), .least = "16MiB", .most = "16TiB", .initial = "10GiB",
      .help = "disk space for --cache; the cache also uses a thousandth of this size in memory",
      .more = "Changing the size empties the cache." },
    { "threads", "N", OPTION_NUMBER, .commands = SERVER_FRONT, TO(threads), .least = "1", .most = "256",
      .help = "number of event loops that serve S3", .otherwise = "one for each core", .example = "4" },
    { "forbid-targets", "RANGES", OPTION_RANGES, .commands = ADMIN_PORT, TO(forbid_targets),
      .help = "never send events to addresses in these ranges", .otherwise = "none", .example = "169.254.0.0/16,fe80::/10" },
    { "tenant-issuer-proxy", "URL", OPTION_PROXY, .commands = ADMIN_PORT, TO(tenant_issuer_proxy), .otherwise = "none",
      .help = "reach the OpenID Connect issuers of tenants through this HTTP proxy", .example = "http://proxy.example:3128" },
    { "access-log-interval", "DURATION", OPTION_DURATION, .commands = SERVER_FRONT, TO(access_log_interval_s), .least = "1s", .most = "24h",
      .initial = "1h", .help = "how long bucket access logs are collected before they are written as an object",
      .more = "Pending lines are kept in memory. A crash loses them; a clean shutdown writes them." },
    { "audit-file", "FILE", OPTION_PATH, .commands = ADMIN_PORT, TO(audit_file), .otherwise = "none",
      .help = "append a JSON record to this file for each S3 request and each change made through the admin port",
      .more = "'cairn audit find' reads it.", .example = "/var/lib/cairn/audit.json" },
    { "audit-target", "NAME", OPTION_LABEL, .commands = ADMIN_PORT, TO(audit_target), .otherwise = "none",
      .help = "send the audit records to this target, created with 'cairn target add'", .example = "siem" },
    { "audit-log", "FILE", OPTION_PATH, .commands = ADMIN_PORT, TO(audit_log),
      .help = "append a line to this file for each change made through the admin port; --audit-file also records S3 requests",
      .otherwise = "none", .more = "Each line has the time, the client's address, the action and the status.",
      .example = "/var/lib/cairn/audit.log" },
    { "traces-endpoint", "URL", OPTION_PATH, .commands = SERVER_FRONT, TO(traces_endpoint), .otherwise = "none",
      .help = "send OpenTelemetry traces of S3 requests to this collector, by OTLP/HTTP",
      .more = "Traces include the time spent in storage nodes and voters, which need no option for this.",
      .example = "http://127.0.0.1:4318" },
    { "traces-proxy", "URL", OPTION_PROXY, .commands = SERVER_FRONT, TO(traces_proxy), .otherwise = "none",
      .help = "reach the collector through this HTTP proxy", .example = "http://proxy.example:3128" },
    { "traces-ca-file", "FILE", OPTION_PATH, .commands = SERVER_FRONT, TO(traces_ca_file), .otherwise = "the system's CAs",
      .help = "CA certificate for verifying the collector", .example = "/etc/cairn/collector-ca.pem" },
    { "traces-one-in", "N", OPTION_NUMBER, .commands = SERVER_FRONT, TO(traces_one_in), .least = "0", .most = "1000000", .initial = "1000",
      .help = "trace one in N of the requests that have no traceparent header, chosen at random; 0 traces none of them" },
    { "metrics-auth", NULL, OPTION_SWITCH, .commands = ADMIN_PORT, TO(metrics_auth), .help = "require signed requests for /metrics" },
    { "metrics-names", NULL, OPTION_SWITCH, .commands = ADMIN_PORT, TO(metrics_names),
      .help = "show the names of buckets, users and access keys in /metrics even to callers without the root keys" },
    { "address", "ADDR:PORT", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.address),
      .help = "MinIO's name for --s3-listen, which takes precedence; ADDR may be a host name. The admin port defaults to the next port",
      .more = "A port alone, such as :9000, listens on all interfaces." },
    { "console-address", "ADDR:PORT", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.console_address),
      .help = "MinIO's name for --console-listen, which takes precedence; ADDR may be a host name" },
    { "certs-dir", "DIR", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.certs_dir),
      .help = "MinIO's certificate directory: public.crt and private.key, if present, are used as --tls-cert and --tls-key. Short form:"
              " -S" },
    { "quiet", NULL, OPTION_SWITCH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.quiet),
      .help = "log only warnings and errors, and print the banner only if keys were generated" },
    { "small-classes", "INLINE:COPIES", OPTION_SMALL_CLASSES, .commands = SERVER_ALL },
    { "from", "DIR", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_CLUSTER_INIT, TO(from),
      .help = "convert the data of a stopped 'cairn server'; DIR and the remaining arguments are its directories",
      .more = "Buckets, objects, erasure schemes and root credentials are kept. The metadata moves to --data, and the directories "
              "become disks of a storage node, so 'cairn server' can no longer use them. If the command is interrupted, run it again." },
    { "from", "s3://BUCKET/PREFIX", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_METADATA_REBUILD, TO(from), .help = "where the backups are" },
    { "endpoint", "URL", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_METADATA_REBUILD, TO(endpoint),
      .help = "S3 service that holds the backups: http(s)://HOST[:PORT]" },
    { "backup", "NAME", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_METADATA_REBUILD, TO(backup),
      .help = "backup to restore, as listed by 'cairn metadata backups'", .otherwise = "the newest" },
    { "i-accept-data-loss", NULL, OPTION_SWITCH, OPTION_COMMAND_LINE, SERVER_METADATA_RECOVER | SERVER_METADATA_REBUILD,
      TO(accepts_data_loss), .help = "confirm the operation; changes that only the lost voters held are lost permanently" },
    { "config", "FILE", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL | SERVER_ROLES | SERVER_ONCE, TO(config),
      .help = "read further options from this file; the command line takes precedence (man cairn-config)" },
    { "help", NULL, OPTION_SWITCH, OPTION_COMMAND_LINE, SERVER_ALL | SERVER_ROLES | SERVER_ONCE, TO(help), .help = "print this text" },
};

const struct option_row *option_row_find(enum server_command command, const char *name, size_t name_len)
{
    for (const struct option_row *row = option_rows; row->name != NULL; row++) {
        if ((row->commands & command) != 0 && strlen(row->name) == name_len && strncmp(row->name, name, name_len) == 0) {
            return row;
        }
    }
    return NULL;
}

void option_row_help(const struct option_row *row, char ret_text[OPTION_HELP_BYTES])
{
    const char *value = row->initial != NULL ? row->initial : row->otherwise;
    const char *before = row->initial != NULL ? "default " : value != NULL ? "default: " : "";
    char range[64] = "";
    if (row->most != NULL) {
        (void)snprintf(range, sizeof(range), "%s to %s%s", row->least, row->most, value != NULL ? "; " : "");
    }
    bool says_more = value != NULL || row->most != NULL;
    (void)snprintf(ret_text, OPTION_HELP_BYTES, "%s%s%s%s%s%s", row->help, says_more ? " (" : "", range, before,
                   value != NULL ? value : "", says_more ? ")" : "");
}
