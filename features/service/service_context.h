/*
 * service_context - what a feature may use of the process that it runs in.
 *
 * The server fills it in while it starts. A unit test fills in the fields that its feature uses, and needs no server.
 */
#ifndef FEATURES_SERVICE_SERVICE_CONTEXT_H
#define FEATURES_SERVICE_SERVICE_CONTEXT_H

#include "common/base/crypto/sealed_box.h"
#include "common/base/level.h"
#include "common/secrets/credentials.h"
#include "features/service/meta_call.h"
#include "features/service/wait.h"

#include <stdatomic.h>

struct identity_terms;
struct service_context;
struct users_change;

/* How a feature reaches what is above it. */
struct service_hooks {
    bool (*leads)(struct service_context *process);     /* this process is the metadata leader */
    unsigned (*level)(struct service_context *process); /* the format level; only in a process with a voter */
    /* KMS keys share the table of identities, so its index needs their terms too. */
    void (*key_terms_add)(const uint8_t key[SEALED_BOX_KEY_BYTES], struct slice name, struct slice box, struct identity_terms *terms);
    /* Quotas and rates refer to users and access keys by name. These three block. */
    enum errc (*user_has_quota)(struct service_context *process, struct slice user, bool *ret_has_quota, struct error *e);
    enum errc (*user_deleted)(const struct users_change *change);
    enum errc (*key_deleted)(const struct users_change *change);
    struct block_cipher *(*version_cipher_create)(struct service_context *process);
    /* Appends the stored bytes. Blocks. */
    enum errc (*extent_read)(struct service_context *process, const struct meta_data_extent *reference, struct enc *ret_bytes);
    /* Only in a process with a voter. The first changes whenever this process becomes the leader. See voter_site_checked(). */
    uint64_t (*lead_taken_ns)(struct service_context *process);
    void (*site_checked)(struct service_context *process, uint64_t lead_taken_ns);
};

struct service_context {
    struct env *env;
    const struct service_hooks *hooks;
    const struct credentials *credentials;
    struct metadata_client *meta;
    struct executor *completions; /* serial, never blocks */
    struct executor *admin_jobs;  /* serial, may block */
    struct cluster_map *map;
    bool jobs_ended; /* read and written on completions: nothing more is posted to admin_jobs */
    atomic_bool ready;
    atomic_bool has_remote_backup; /* one was ever scheduled, as far as this process has seen as the leader */
    atomic_uint scheme_seen; /* see default_scheme.c */

    /* Fixed before requests are served. */
    bool is_cluster, has_voter, answers_as_minio, is_minio_exact;
    bool refuses_root;        /* MINIO_API_ROOT_ACCESS=off */
    uint8_t class_k, class_m; /* the erasure scheme of new buckets at startup; default_scheme.h has the current one */
    const char *region, *forbid_targets, *tenant_issuer_proxy;

    struct kms *kms; /* NULL in a storage node, like the next */
    struct users_directory *identities;
    struct remote_pool *sources; /* of migrations; NULL in a storage node, like the next */
    struct copier *copier;
    struct principal *root;          /* whose keys `credentials` has */
    pthread_mutex_t identities_lock; /* changes of one process take turns, or each would make the others start again */
};

/* Translates a feature's result at an HTTP edge: CONFLICT is 409, INTERNAL is 500, and any failure of a metadata call is 503. */
unsigned http_status_of(enum errc rc);
/* For features that report every metadata failure as UNAVAILABLE: INVALID is also 400, NOT_FOUND 404 and UNSUPPORTED 409. */
unsigned http_status_of_refusal(enum errc rc);
/* Why the role of this site has refused a change; NULL for any other outcome. */
const char *site_refusal_text(uint8_t outcome);
/* Sets the error's text and returns the HTTP status. */
unsigned server_fail(struct error *e, unsigned status, const char *text);
/* ERRC_CONFLICT while some process may be too old to know `what` ("quotas"). Blocks. */
MUST_CHECK enum errc service_level_check(struct service_context *process, const char *what, unsigned needed, struct error *e);
/* The key that encrypts the settings of targets and remotes. */
void server_targets_key(const struct service_context *process, uint8_t ret_key[SEALED_BOX_KEY_BYTES]);

#endif
