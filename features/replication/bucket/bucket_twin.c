#include "features/replication/bucket/bucket_twin.h"

#include "features/service/service_context.h"
#include "gateway/s3/s3_operations.h"

enum key_presence { KEY_UNKNOWN, KEY_ABSENT, KEY_PRESENT };

static enum key_presence destination_search(struct lane *lane, struct slice key)
{
    REMOTE_SCRATCH(arena);
    struct remote_page page;
    if (lane_list(lane, &(const struct remote_listing){ .prefix = key, .versions = true, .limit = 1 }, &arena, &page) != REASON_NONE) {
        return KEY_UNKNOWN;
    }
    return page.count == 0 && !page.is_truncated ? KEY_ABSENT : KEY_PRESENT;
}

/* Its key is empty if there is none, or no answer. */
static struct remote_entry first_object(struct remote *twin, struct slice bucket, struct slice prefix, struct arena *arena)
{
    struct remote_page page;
    const struct remote_listing listing = { .bucket = bucket, .prefix = prefix, .limit = 1 };
    const enum errc rc = remote_list(twin, &listing, arena, &page, NULL);
    return rc == ERRC_OK && page.count > 0 ? page.entries[0] : (struct remote_entry){ .size = 0 };
}

/* The twin is asked twice, because the object could be deleted in between. */
static enum key_presence first_object_search(struct lane *lane, struct remote *twin, struct slice prefix)
{
    REMOTE_SCRATCH(arena);
    const struct remote_entry before = first_object(twin, lane->errand->far_bucket, prefix, &arena);
    const enum key_presence presence = before.key.len > 0 ? destination_search(lane, before.key) : KEY_UNKNOWN;
    if (presence != KEY_ABSENT) {
        return presence;
    }
    const struct remote_entry after = first_object(twin, lane->errand->far_bucket, prefix, &arena);
    return slice_equal(before.key, after.key) && before.mtime_ms == after.mtime_ms ? KEY_ABSENT : KEY_UNKNOWN;
}

/* Keys for another Cairn need no right to list, but it tells them the identity of its bucket. */
static bool identities_differ(struct lane *lane, struct remote *twin)
{
    S3_CALL(call, "GET", lane->errand->far_bucket, SLICE_EMPTY);
    s3_call_param(&call, "versioning", SLICE_EMPTY);
    s3_call_header(&call, S3_REPLICA_HEADER, slice_str("1"));
    if (lane_call(lane, &call) != REASON_NONE) {
        return false;
    }
    const struct slice identity = arena_copy(&call.arena, s3_call_answer_header(&call, S3_REPLICA_HEADER));
    return identity.len > 0 && remote_call(twin, &call, NULL) == ERRC_OK &&
           !slice_equal(identity, s3_call_answer_header(&call, S3_REPLICA_HEADER));
}

bool bucket_twin_differs(struct lane *lane, struct slice remote, struct slice known_key)
{
    struct error ignored = ERROR_INIT;
    struct remote *twin;
    if (remote_open(lane->partner->shop->process->sources, remote, &lane->partner->stops, &twin, &ignored) != ERRC_OK) {
        return false;
    }
    enum key_presence presence = first_object_search(lane, twin, known_key);
    if (presence == KEY_UNKNOWN && known_key.len > 0) { /* the twin may have lost that key */
        presence = first_object_search(lane, twin, SLICE_EMPTY);
    }
    const bool differs = presence == KEY_ABSENT || (presence == KEY_UNKNOWN && identities_differ(lane, twin));
    remote_close(twin);
    return differs;
}
