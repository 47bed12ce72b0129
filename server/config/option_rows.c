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
      .help = "identity, certificate and key of this process; of a voter also its log and state", .more = "Made if it is not there.",
      .example = "/var/lib/cairn/{role}" },
    { "dir", "DIR", OPTION_PATH, OPTION_FILE, SERVER_ALL | SERVER_STORAGE_NODE, LIST(dirs, dir_count, SERVER_DIRS_MAX),
      .help = "a directory that keeps data, best a disk of its own; repeated for each, at least one",
      .more = "On the command line they are the arguments.", .example = "/srv/cairn/d1" },
    { "listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_PORTS | SERVER_METADATA_REBUILD, TO(listen),
      .help = "where the other processes of the cluster reach this one", .example = "10.0.0.2:7000" },
    { "advertise", "ADDR:PORT", OPTION_REACHABLE, .commands = SERVER_PORTS | SERVER_METADATA_REBUILD, TO(advertise),
      .help = "what they are told, if it differs from --listen",
      .more = "ADDR may be a name, here and in --join: it is looked up for each connection.", .example = "192.0.2.2:7000" },
    { "join", "ADDR:PORT,...", OPTION_ADDRESSES, .commands = SERVER_ROLES, LIST(join, join_count, SERVER_JOIN_MAX),
      .help = "voters to ask when joining with a token, and whenever no known voter leads", .example = "10.0.0.1:7000,10.0.0.3:7000" },
    { "token", "TOKEN", OPTION_TEXT, .commands = SERVER_ROLES, TO(token), INSTEAD_OF(token_file),
      .help = "from 'cairn token create'; used once, then the certificate serves. Other users may see it in the moment of the "
              "start; better is --token-file",
      .example = "cairn-token-1." },
    { "token-file", "FILE", OPTION_PATH, .commands = SERVER_ROLES, TO(token_file), INSTEAD_OF(token),
      .help = "a file that holds the token; it may be gone once it was used", .example = "/etc/cairn/{role}.token" },
    { "name", "NAME", OPTION_LABEL, .commands = SERVER_ROLES | SERVER_CLUSTER_INIT | SERVER_METADATA_REBUILD, TO(name),
      .help = "shown in lists", .otherwise = "role and id", .example = "{role}-1" },
    { "certificate-life", "DURATION", OPTION_DURATION, .commands = SERVER_METADATA, TO(certificate_life_s), .least = "10s", .most = "365d",
      .initial = "90d", .help = "how long certificates live that it issues from now on; they are renewed when a third is left" },
    { "repair-wait", "DURATION", OPTION_DURATION, .commands = SERVER_ALL | SERVER_METADATA, TO(repair_wait_s), .least = "5s", .most = "30d",
      .initial = "10m", .help = "how long a disk may be offline before its data is rebuilt on other disks" },
    { "fsck-every", "DURATION", OPTION_DURATION, .commands = SERVER_ALL | SERVER_METADATA, TO(fsck_every_s), .least = "5s", .most = "365d",
      .initial = "24h", .help = "how often metadata and shards are checked against each other",
      .more = "In a cluster the voter that leads does it." },
    { "lifecycle-day", "DURATION", OPTION_DURATION, .commands = SERVER_ALL | SERVER_METADATA, TO(lifecycle_day_s), .least = "1s",
      .most = "24h", .initial = "24h", .help = "how long a day of lifecycle rules is: shorter ones are for tests, and delete objects soon",
      .more = "In a cluster the voter that leads begins the passes: give all voters the same." },
    { "cost-per-gib-month", "PRICE", OPTION_PRICE, .commands = SERVER_ALL | SERVER_METADATA, TO(cost_per_gib_month),
      .help = "what 'cairn usage' charges for a GiB that is stored for a month, in any currency", .otherwise = "no costs are shown",
      .more = "In a cluster the voter that leads answers: give all voters the same.", .example = "0.02" },
    { "zone", "NAME", OPTION_LABEL, .commands = SERVER_ROLES, TO(zone),
      .help = "failure domain: no more than m shards of an extent in one zone; a gateway reads from the voters of its own",
      .more = "Shards of one extent are spread over zones, then racks, then nodes. A storage node stays in the zone that it joined in.",
      .example = "a" },
    { "metadata-reads", "auto|leader|spread", OPTION_WORD, .commands = SERVER_GATEWAY, TO(metadata_reads), .initial = "auto",
      .help = "which voters answer reads, linearizable with each. auto: those of this zone; of these the leader, and all under load",
      .more = "spread: all in turn, always." },
    { "rack", "NAME", OPTION_LABEL, .commands = SERVER_STORAGE_NODE, TO(rack), .help = "failure domain within the zone", .example = "r1" },
    { "s3-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_FRONT, TO(s3_listen), .initial = "127.0.0.1:9000",
      .help = "where S3 is served" },
    { "admin-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = ADMIN_PORT, TO(admin_listen), .initial = "127.0.0.1:9001",
      .help = "admin, health and metrics" },
    { "erasure", "K+M", OPTION_CODE, .commands = SERVER_ALL,
      .help = "K data and M parity shards; any M disks may be lost. Recorded at the first start; given later, it holds for new "
              "buckets only",
      .otherwise = "by the number of directories",
      .more = "One directory has 1+0, two 1+1, then 2+1, 2+2, 3+2, from 6 on 4+2, from 12 on 8+4.", .example = "4+2" },
    { "erasure", "K+M", OPTION_CODE, .commands = SERVER_CLUSTER_INIT,
      .help = "K data and M parity shards of new buckets; any M disks may be lost", .otherwise = "4+2", .example = "4+2" },
    { "region", "NAME", OPTION_REGION, .commands = SERVER_FRONT, TO(region), .initial = "us-east-1",
      .help = "region that signatures must name" },
    { "any-region", NULL, OPTION_SWITCH, .commands = SERVER_FRONT, TO(any_region), .help = "accept signatures for every region" },
    { "signature-v2", "on|off", OPTION_WORD, .commands = SERVER_FRONT, TO(signature_v2), .initial = "on",
      .help = "accept signature version 2, which boto3 still presigns URLs and forms with unless told otherwise" },
    { "minio-admin", "on|off", OPTION_WORD, .commands = SERVER_FRONT, TO(minio_admin), .initial = "on",
      .help = "answer `mc admin` on the S3 port, for root and operators" },
    { "compat", "aws|minio", OPTION_WORD, .commands = SERVER_FRONT, TO(compat), .otherwise = "as stored", .example = "minio",
      .help = "whose answers to give where AWS and MinIO differ; the store remembers it",
      .more = "A new store that is first started with MINIO_ROOT_USER has minio, and any other has aws. Other gateways follow a change "
              "when they restart." },
    { "bucket-defaults", "classic|aws", OPTION_WORD, .commands = SERVER_FRONT, TO(bucket_defaults), .initial = "classic",
      .help = "what new buckets begin with. classic: private ACLs that may be changed; aws: no ACLs, public access and SSE-C blocked",
      .more = "With classic, objects belong to the account that writes them; aws is BucketOwnerEnforced. With aws, uploads to any bucket "
              "are SSE-S3 unless they or the bucket ask for more." },
    { "bucket-etag", "md5|opaque", OPTION_WORD, .commands = SERVER_FRONT, TO(bucket_etag), .initial = "md5",
      .help = "ETags in new buckets. opaque: no MD5 unless the client sends one, which spares a fifth of a large upload's CPU time",
      .more = "'cairn bucket etag' changes a bucket that is there." },
    { "encryption", "on|off", OPTION_WORD, .commands = SERVER_FRONT | SERVER_METADATA, TO(encryption), .initial = "off",
      .help = "encrypt every new object: with SSE-S3, where neither the request nor its bucket asks for another way",
      .more = "In a cluster give it to every gateway, and to the voters, whose jobs write reports." },
    { "key-cache", "DURATION", OPTION_DURATION, .commands = SERVER_FRONT | SERVER_METADATA, TO(key_cache_s), .least = "1s", .most = "24h",
      .initial = "5m", .help = "how long a key from a key service is used before the service is asked again" },
    { "trusted-proxies", "RANGES", OPTION_RANGES, .commands = SERVER_FRONT, TO(trusted_proxies), .otherwise = "none",
      .help = "believe X-Forwarded-Proto from these addresses, for aws:SecureTransport and for customer-provided keys (SSE-C)",
      .more = "The proxy must replace the header that a client sends.", .example = "10.0.0.0/24" },
    { "client-address-header", "NAME", OPTION_LABEL, .commands = SERVER_FRONT, TO(client_address_header), .otherwise = "none",
      .help = "take the client's address from this header of a trusted proxy, for aws:SourceIp, events, access logs and the audit",
      .more = "The last address that is not a trusted proxy counts.", .example = "X-Forwarded-For" },
    { "ignore-headers", "NAMES", OPTION_TEXT, .commands = SERVER_FRONT, TO(ignore_headers), .otherwise = "none",
      .help = "accept writes with these unknown x-amz- headers, separated by commas, instead of answering 501",
      .example = "x-amz-proxy-trace" },
    { "master-key-file", "FILE", OPTION_PATH, .commands = KEEPS_SECRET, TO(master_key_file), .otherwise = "none",
      .help = "seal root keys and cluster secret under the key in this file, of 'cairn master-key create'; every later start needs it",
      .more = "Keep it on another disk than the data, and a copy of it elsewhere.", .example = "/etc/cairn/master.key" },
    { "old-master-key-file", "FILE", OPTION_PATH, .commands = KEEPS_SECRET, TO(old_master_key_file),
      .help = "the key file that they were sealed under until now: for one start, to change it or to go on without one",
      .example = "/etc/cairn/master.key.old" },
    { "recovery-file", "FILE", OPTION_PATH, .commands = KEEPS_SECRET | SERVER_METADATA_REBUILD, TO(recovery_file),
      .help = "the file of 'cairn recovery export'; needed once, when the master key or all voters are lost",
      .example = "/run/cairn/recovery" },
    { "domain", "NAME", OPTION_DOMAIN, .commands = SERVER_FRONT, LIST(domains, domain_count, SERVER_DOMAINS_MAX),
      .help = "base domain for virtual-hosted buckets; may be repeated", .example = "s3.example.org" },
    { "website-listen", "ADDR:PORT", OPTION_ADDRESS, .commands = SERVER_FRONT, TO(website_listen),
      .help = "where buckets are served as websites", .otherwise = "nowhere",
      .more = "Those that have a website configuration, to anybody whom their policy or ACL lets read.", .example = "0.0.0.0:8080" },
    { "website-domain", "NAME", OPTION_DOMAIN, .commands = SERVER_FRONT, LIST(website_domains, website_domain_count, SERVER_DOMAINS_MAX),
      .help = "base domain of websites, BUCKET.NAME; may be repeated. Another Host is the name of a bucket", .example = "web.example.org" },
    { "tls-cert", "FILE", OPTION_PATH, .commands = ADMIN_PORT, .not_from_common = SERVER_METADATA, TO(tls_cert),
      .help = "serve https on the S3 and admin ports: certificate chain, PEM, read again on SIGHUP",
      .more = "A voter ignores this key and tls-key in [common]: give them in [metadata].", .otherwise = "plain http",
      .example = "/etc/cairn/tls/cert.pem" },
    { "tls-key", "FILE", OPTION_PATH, .commands = ADMIN_PORT, .not_from_common = SERVER_METADATA, TO(tls_key),
      .help = "its private key, PEM", .example = "/etc/cairn/tls/key.pem" },
    { "tls-client-certificates", NULL, OPTION_SWITCH, .commands = SERVER_FRONT, TO(tls_asks_clients),
      .help = "ask clients for a certificate, which they can change for temporary keys",
      .more = "Those without one are served as before; TLS sessions are not resumed." },
    { "start-without", "DIR", OPTION_PATH, .commands = SERVER_ALL, LIST(start_without, start_without_count, SERVER_DIRS_MAX),
      .help = "start although half or more of the known directories are missing, naming each missing one; may be repeated",
      .example = "/srv/cairn/d2" },
    { "cache", "DIR", OPTION_PATH, .commands = SERVER_GATEWAY, TO(cache), .otherwise = "none",
      .help = "keep the bytes of objects that were read in this directory, and read them from there again",
      .more = "For a gateway far from the storage nodes. Made if it is not there.", .example = "/var/lib/cairn/cache" },
    { "cache-size", "SIZE", OPTION_SIZE, .commands = SERVER_GATEWAY, TO(cache_bytes), .least = "16MiB", .most = "16TiB", .initial = "10GiB",
      .help = "what --cache takes of its disk; a thousandth of it is taken of the memory", .more = "Another size empties the cache." },
    { "threads", "N", OPTION_NUMBER, .commands = SERVER_FRONT, TO(threads), .least = "1", .most = "256",
      .help = "event loops that serve S3", .otherwise = "one for each core", .example = "4" },
    { "forbid-targets", "RANGES", OPTION_RANGES, .commands = ADMIN_PORT, TO(forbid_targets),
      .help = "send events to no address in these ranges", .otherwise = "none", .example = "169.254.0.0/16,fe80::/10" },
    { "tenant-issuer-proxy", "URL", OPTION_PROXY, .commands = ADMIN_PORT, TO(tenant_issuer_proxy), .otherwise = "none",
      .help = "reach the OpenID Connect issuers of tenants through this HTTP proxy", .example = "http://proxy.example:3128" },
    { "access-log-interval", "DURATION", OPTION_DURATION, .commands = SERVER_FRONT, TO(access_log_interval_s), .least = "1s", .most = "24h",
      .initial = "1h", .help = "how long lines of buckets' access logs gather before they become an object",
      .more = "They wait in memory: a crash loses them, a stop does not." },
    { "audit-file", "FILE", OPTION_PATH, .commands = ADMIN_PORT, TO(audit_file), .otherwise = "none",
      .help = "append a line of JSON to this file for each S3 request and each change over the admin port",
      .more = "'cairn audit find' reads it.", .example = "/var/lib/cairn/audit.json" },
    { "audit-target", "NAME", OPTION_LABEL, .commands = ADMIN_PORT, TO(audit_target), .otherwise = "none",
      .help = "send the same records to this target of 'cairn target add'", .example = "siem" },
    { "audit-log", "FILE", OPTION_PATH, .commands = ADMIN_PORT, TO(audit_log),
      .help = "append a line to this file for each change over the admin port", .otherwise = "none",
      .more = "It says when, from where, what, with which status.", .example = "/var/lib/cairn/audit.log" },
    { "traces-endpoint", "URL", OPTION_PATH, .commands = SERVER_FRONT, TO(traces_endpoint), .otherwise = "none",
      .help = "send OpenTelemetry traces of S3 requests to this collector, by OTLP/HTTP",
      .more = "They have the time that storage nodes and voters took; those need no option.", .example = "http://127.0.0.1:4318" },
    { "traces-proxy", "URL", OPTION_PROXY, .commands = SERVER_FRONT, TO(traces_proxy), .otherwise = "none",
      .help = "reach the collector through this HTTP proxy", .example = "http://proxy.example:3128" },
    { "traces-ca-file", "FILE", OPTION_PATH, .commands = SERVER_FRONT, TO(traces_ca_file), .otherwise = "the system's",
      .help = "the authority of the collector's certificate", .example = "/etc/cairn/collector-ca.pem" },
    { "traces-one-in", "N", OPTION_NUMBER, .commands = SERVER_FRONT, TO(traces_one_in), .least = "0", .most = "1000000", .initial = "1000",
      .help = "of the requests without a header traceparent, trace one in N by chance; 0: none" },
    { "metrics-auth", NULL, OPTION_SWITCH, .commands = ADMIN_PORT, TO(metrics_auth), .help = "want signed requests for /metrics too" },
    { "metrics-names", NULL, OPTION_SWITCH, .commands = ADMIN_PORT, TO(metrics_names),
      .help = "name buckets, users and access keys in /metrics to callers without the root keys too" },
    { "address", "ADDR:PORT", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.address),
      .help = "what MinIO calls --s3-listen, which wins; a name is looked up. The admin port is then the next one, unless --admin-listen "
              "says otherwise",
      .more = "Without an address, :9000 is every address of the machine." },
    { "console-address", "ADDR:PORT", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.console_address),
      .help = "of MinIO's console. Cairn's is still to come: nothing listens there, and the log says so" },
    { "certs-dir", "DIR", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.certs_dir),
      .help =
          "where MinIO has its certificate: public.crt and private.key in DIR are --tls-cert and --tls-key, if they are there. Also -S" },
    { "quiet", NULL, OPTION_SWITCH, OPTION_COMMAND_LINE, SERVER_ALL, TO(minio.quiet),
      .help = "no log below warnings, and nothing on standard output but keys that were made" },
    { "small-classes", "INLINE:COPIES", OPTION_SMALL_CLASSES, .commands = SERVER_ALL },
    { "from", "DIR", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_CLUSTER_INIT, TO(from),
      .help = "make it of the data set of a 'cairn server', which is stopped: DIR and the further arguments are its directories",
      .more = "Buckets, objects, codes and root credentials stay; the metadata moves to --data, and the directories become disks of a "
              "storage node. No 'cairn server' starts on them afterwards. Interrupted, the same command goes on." },
    { "from", "s3://BUCKET/PREFIX", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_METADATA_REBUILD, TO(from), .help = "where the backups are" },
    { "endpoint", "URL", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_METADATA_REBUILD, TO(endpoint),
      .help = "of that S3 service: http(s)://HOST[:PORT]" },
    { "backup", "NAME", OPTION_TEXT, OPTION_COMMAND_LINE, SERVER_METADATA_REBUILD, TO(backup),
      .help = "this one, as 'cairn metadata backups' names it", .otherwise = "the newest" },
    { "i-accept-data-loss", NULL, OPTION_SWITCH, OPTION_COMMAND_LINE, SERVER_METADATA_RECOVER | SERVER_METADATA_REBUILD,
      TO(accepts_data_loss), .help = "do it: what only the lost voters had is gone for good" },
    { "config", "FILE", OPTION_PATH, OPTION_COMMAND_LINE, SERVER_ALL | SERVER_ROLES | SERVER_ONCE, TO(config),
      .help = "take what is not given here from this file (man cairn-config)" },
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
