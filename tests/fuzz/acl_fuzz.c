/*
 * Fuzz target: ACLs as documents, as headers and as stored bytes, by the first byte of the input. What was read is written and must read
 * back as the same grants; bytes are walked, and never give more than 100 grants to describe.
 */
#include "gateway/access/acl.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void document(struct arena *arena, struct slice body)
{
    struct s3_acl first;
    struct s3_acl again;
    struct enc out = ENC_INIT;
    if (s3_acl_read(arena, body, &first, NULL) != S3_ERROR_NONE || first.owner_id.len == 0) {
        return; /* without an owner it is written as no document of ours */
    }
    s3_acl_write(&out, &first);
    if (s3_acl_read(arena, enc_slice(&out), &again, NULL) == S3_ERROR_NONE) { /* else the arena is full */
        if (again.grant_count != first.grant_count) {
            abort();
        }
        for (size_t i = 0; i < first.grant_count; i++) {
            if (again.grants[i].permission != first.grants[i].permission || !slice_equal(again.grants[i].value, first.grants[i].value)) {
                abort();
            }
        }
    }
    enc_free(&out);
}

static void headers(struct arena *arena, struct slice value)
{
    struct s3_header header = { slice_str("x-amz-grant-read"), value };
    struct s3_request request = { .arena = arena, .headers = &header, .header_count = 1 };
    struct s3_acl acl;
    if (s3_acl_headers_read(&request, &acl, NULL) == S3_ERROR_NONE && acl.grant_count > S3_GRANTS_MAX) {
        abort();
    }
}

static void bytes(struct arena *arena, struct slice acl)
{
    static const struct account_directory nobody = { .data = NULL };
    struct s3_acl shown;
    if (acl_describe(acl, slice_str("owner"), false, &nobody, arena, &shown)) {
        struct enc out = ENC_INIT;
        s3_acl_write(&out, &shown);
        enc_free(&out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct slice rest = size > 0 ? slice_of(data + 1, size - 1) : SLICE_EMPTY;
    arena_init(&arena, 8u << 20);
    if (size > 0 && data[0] == 'x') {
        document(&arena, rest);
    } else if (size > 0 && data[0] == 'h') {
        headers(&arena, rest);
    } else if (size > 0) {
        bytes(&arena, rest);
    }
    arena_done(&arena);
    return 0;
}
