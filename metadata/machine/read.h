/*
 * read - the inside of machine_query(): one reader for one query.
 *
 * A query of several gets runs while commands are applied, so what one get names may be gone for the next:
 * such a read answers ERRC_CONFLICT and is run again. An absence concluded from more than one get, and records
 * that change each by itself (`unsure`), stand only if no batch was written meanwhile. After READ_ATTEMPTS it runs with writes held up.
 * The index of a reply is taken before the first get: the state read is that one or newer.
 * Thread: any; a reader belongs to its query.
 */
#ifndef METADATA_MACHINE_READ_H
#define METADATA_MACHINE_READ_H

#include "metadata/machine/machine_state.h"

#define READ_ATTEMPTS 16
#define READ_ROWS_MAX 1000      /* of queues and tables in one reply, where the query gives no smaller limit */
#define READ_BUCKETS_MAX 10000

struct reader {
    struct machine *m;
    struct kv *kv;
    bool cached_only;
    bool unsure;
    bool skips_cache;
    bool locked;       /* machine_view_lock() is held */
    uint64_t index;
    struct error *e;
    struct arena *arena;
    const struct meta_query *query;
    struct enc *reply;
    struct enc row, body, data, name, value, attributes; /* each of one get, kept until the reply is encoded */
};

MUST_CHECK enum errc read_get(struct reader *r, const struct key *key, struct enc *value);
/* For gets whose absence means that the map changed: CONFLICT. */
MUST_CHECK enum errc read_must(struct reader *r, const struct key *key, struct enc *value);
/* The bucket of the query, without counters; NOT_FOUND. Borrows r->name. */
MUST_CHECK enum errc read_bucket(struct reader *r, struct meta_bucket *ret_bucket);
/* A version's row by its sequence; NOT_FOUND. Borrows r->row. */
MUST_CHECK enum errc read_row(struct reader *r, uint64_t bucket, struct slice object_key, uint64_t seq, struct meta_row *ret_row);
/* Where *seq is a replica's alias it becomes its sequence; else NOT_FOUND. */
MUST_CHECK enum errc read_alias(struct reader *r, uint64_t bucket, struct slice object_key, uint64_t nonce, uint64_t *seq);
/* With shards or tiered; NOT_FOUND. */
MUST_CHECK enum errc read_extent(struct reader *r, const uint8_t id[ID_BYTES], struct extent *ret_extent);
/* Replaces a tiered extent with its twin, if it has one. */
MUST_CHECK enum errc read_twin(struct reader *r, struct extent *extent);
/* WOULD_BLOCK with cached_only. Stands at the first entry. Gives. */
MUST_CHECK enum errc read_walk(struct reader *r, const struct key *first, const struct key *end,
                               struct kv_iterator **ret_it);
/* Destroys the iterator; rc, or what stopped the walk. */
MUST_CHECK enum errc read_walk_end(struct reader *r, struct kv_iterator *it, enum errc rc);
uint32_t read_limit(const struct reader *r, uint32_t max);

MUST_CHECK enum errc read_bucket_query(struct reader *r);
MUST_CHECK enum errc read_buckets_query(struct reader *r);
MUST_CHECK enum errc read_documents_query(struct reader *r); /* read_document.c */
MUST_CHECK enum errc read_object_query(struct reader *r);
MUST_CHECK enum errc read_jobs_query(struct reader *r);         /* read_job.c */
MUST_CHECK enum errc read_quotas_query(struct reader *r);       /* read_quota.c */
MUST_CHECK enum errc read_usage_query(struct reader *r);        /* read_usage.c */
MUST_CHECK enum errc read_changes_query(struct reader *r);      /* read_journal.c */
MUST_CHECK enum errc read_journals_query(struct reader *r);
MUST_CHECK enum errc read_list_query(struct reader *r);
MUST_CHECK enum errc read_versions_query(struct reader *r);
MUST_CHECK enum errc read_uploads_query(struct reader *r);
MUST_CHECK enum errc read_upload_query(struct reader *r);
MUST_CHECK enum errc read_parts_query(struct reader *r);
MUST_CHECK enum errc read_object_parts_query(struct reader *r); /* read_parts.c */
MUST_CHECK enum errc read_part_query(struct reader *r);         /* read_part.c */
MUST_CHECK enum errc read_inline_query(struct reader *r);       /* read_inline.c */
MUST_CHECK enum errc read_sparse_query(struct reader *r);
MUST_CHECK enum errc read_upgrades_query(struct reader *r);
MUST_CHECK enum errc read_space_query(struct reader *r);
/* The bits of a retired set's shards that its extent does not have any more. */
MUST_CHECK enum errc read_retired_shards(struct reader *r, const struct extent *set, uint32_t *ret_shards);
MUST_CHECK enum errc read_retired_query(struct reader *r);
MUST_CHECK enum errc read_extent_query(struct reader *r);
MUST_CHECK enum errc read_exist_query(struct reader *r);
MUST_CHECK enum errc read_gc_query(struct reader *r); /* read_gc.c */
MUST_CHECK enum errc read_repair_query(struct reader *r);
MUST_CHECK enum errc read_group_extents_query(struct reader *r);
MUST_CHECK enum errc read_extent_rows_query(struct reader *r);
MUST_CHECK enum errc read_sessions_query(struct reader *r);
MUST_CHECK enum errc read_tokens_query(struct reader *r); /* read_token.c */
MUST_CHECK enum errc read_cluster_query(struct reader *r); /* read_map.c */
MUST_CHECK enum errc read_map_query(struct reader *r);
MUST_CHECK enum errc read_nodes_query(struct reader *r);
MUST_CHECK enum errc read_identities_query(struct reader *r); /* read_identity.c */
MUST_CHECK enum errc read_settings_query(struct reader *r);
MUST_CHECK enum errc read_limits_query(struct reader *r);
MUST_CHECK enum errc read_identity_find_query(struct reader *r);
MUST_CHECK enum errc read_identity_walk_query(struct reader *r);
MUST_CHECK enum errc read_setting_query(struct reader *r);
MUST_CHECK enum errc read_status_query(struct reader *r);
MUST_CHECK enum errc read_tallies_query(struct reader *r);
/* Whether INDEX_FILL has passed the whole table. Ask before reading an index of it. */
MUST_CHECK enum errc read_index_is_filled(struct reader *r, enum key_table source, bool *ret_filled);
/* The log index of the oldest backup at any destination, or UINT64_MAX if there is none. */
MUST_CHECK enum errc read_backups_oldest(struct reader *r, uint64_t *ret_index);
MUST_CHECK enum errc read_tiers_query(struct reader *r);
MUST_CHECK enum errc read_tier_usage_query(struct reader *r);
MUST_CHECK enum errc read_bundles_query(struct reader *r);
MUST_CHECK enum errc read_tiered_rows_query(struct reader *r);
MUST_CHECK enum errc read_restores_query(struct reader *r);

#endif
