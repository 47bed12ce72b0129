/* Fuzz target: what the source of a migration answers. Whatever is accepted can be stored, and sent to a client. */
#include "features/migration/source/source_answer.h"
#include "gateway/request/object/object_record.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) {
        abort();
    }
}

static void page_try(struct slice input, struct remote_listing listing, struct arena *arena)
{
    struct remote_page page;
    if (remote_listing_read(&listing, input, arena, &page, NULL) != ERRC_OK) {
        return;
    }
    require(!page.is_truncated || page.next_key.len > 0 || page.next_token.len > 0);
    for (uint32_t i = 0; i < page.count; i++) {
        require(page.entries[i].key.len > 0 && page.entries[i].etag.len <= ETAG_BYTES_MAX);
        require(i == 0 || slice_compare(page.entries[i - 1].key, page.entries[i].key) <= 0);
    }
}

static void object_try(struct slice input, struct arena *arena)
{
    struct source_object object;
    if (source_answer_object(input, false, arena, &object, NULL) == ERRC_OK) {
        require(object.first + object.length <= object.size && object.part_count <= PARTS_MAX && object.etag.len <= ETAG_BYTES_MAX);
        require(object_record_valid(&(const struct meta_body){ .headers = object.headers, .user_metadata = object.user_metadata }));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice input = slice_of(data, size);
    struct enc buckets = ENC_INIT;
    struct slice tags, token;
    struct arena arena;
    uint64_t sizes[2], last;
    arena_init(&arena, REMOTE_PAGE_ARENA_BYTES);
    page_try(input, (struct remote_listing){ .versions = true }, &arena);
    page_try(input, (struct remote_listing){ .uses_tokens = true }, &arena);
    object_try(input, &arena);
    require(source_answer_tags(input, &arena, &tags, NULL) != ERRC_OK || !meta_is_envelope(tags));
    require(source_answer_buckets(input, &arena, &buckets, &token, NULL) != ERRC_OK || buckets.len < size);
    enc_free(&buckets);
    require(!remote_answer_is_throttle(503, input, input) || size > 0);
    require(remote_answer_refusal(301, input, input, NULL) != ERRC_OK);
    struct meta_attributes lock = { .hold = META_HOLD_UNSET };
    require(source_answer_lock(input, META_SET_RETENTION, &lock, NULL) != ERRC_OK || lock.hold == META_HOLD_UNSET);
    require(source_answer_lock(input, META_SET_HOLD, &lock, NULL) != ERRC_OK || lock.hold != META_HOLD_UNSET);
    require(source_answer_parts(input, 2, sizes, &last) <= 2);
    require(remote_answer_refusal(404, input, input, NULL) != ERRC_OK);
    require(slice_starts(input, source_key_plain_start(input)));
    arena_done(&arena);
    return 0;
}
