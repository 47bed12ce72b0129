/*
 * vectors_test - wraps, envelopes and keys are what docs/formats/encryption.md says, and none opens with a bit flipped.
 * Method: the vectors are read from that page. The key service is a mock that has the page's keys.
 */
#include "common/base/digest.h"
#include "common/base/hex.h"
#include "gateway/keys/envelope.h"
#include "gateway/keys/key_task.h"
#include "gateway/keys/tag_seal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#define PAGE "../docs/formats/encryption.md"

static struct arena arena;
static struct object_key key;
static uint8_t customer_key[SSE_CUSTOMER_KEY_BYTES];

static struct slice vector(const char *name)
{
    char line[256], label[64];
    uint8_t *bytes = arena_alloc(&arena, 512);
    size_t len = 0;
    FILE *page = fopen(PAGE, "r");
    assert_non_null(page);
    (void)snprintf(label, sizeof(label), "%s:\n", name);
    while (fgets(line, sizeof(line), page) != NULL && strcmp(line, label) != 0) {
    }
    while (fgets(line, sizeof(line), page) != NULL && line[0] == ' ') {
        assert_true(hex_decode(line + 2, strlen(line) - 3, bytes + len));
        len += (strlen(line) - 3) / 2;
    }
    (void)fclose(page);
    assert_true(len > 0);
    return slice_of(bytes, len);
}

static void vector_check(const char *name, struct slice got)
{
    assert_true(slice_equal(got, vector(name)));
}

static void fixed_random(struct env *env, void *target, size_t len)
{
    (void)env;
    memset(target, 0x55, len);
}
static struct env env = { &(const struct env_vt){ .random = fixed_random } };

/* It looks at nothing: what a flipped ARN, context or blob does is then the wrap's own doing. */
static bool mock_ask(struct key_service *service, struct key_call *call)
{
    (void)service;
    memset(call->key, 0x33, sizeof(call->key));
    if (call->step == KEY_CLUSTER_OPEN) {
        memcpy(call->key, vector("cluster key").data, sizeof(call->key));
    }
    return true;
}
static struct key_service mock = { .ask = mock_ask };

static int begin(void **state)
{
    (void)state;
    arena_init(&arena, 64u << 20);
    for (size_t i = 0; i < sizeof(key); i++) {
        ((uint8_t *)&key)[i] = (uint8_t)i;
    }
    memset(customer_key, 0x44, sizeof(customer_key));
    return 0;
}

static int end(void **state)
{
    (void)state;
    arena_done(&arena);
    return 0;
}

static bool wrap_opens(struct slice bytes)
{
    struct key_wrap wrap;
    struct key_task task = { .service = &mock };
    const bool opens = key_wrap_parse(bytes, &wrap) && key_task_open(&task, &wrap, customer_key) && task.status == KEY_OK;
    assert_true(!opens || memcmp(&task.seal.key, &key, sizeof(key)) == 0);
    key_task_end(&task);
    return opens;
}

static void flip(struct slice bytes, size_t bit)
{
    ((uint8_t *)(uintptr_t)bytes.data)[bit / 8] ^= (uint8_t)(1u << bit % 8);
}

static void wraps_of_every_mode(void **state)
{
    (void)state;
    static const char *const names[] = { NULL, "wrap 1", "wrap 2", "wrap 3", "wrap 4" };
    uint8_t both[2 * WRAPPING_KEY_BYTES], salt[KEY_WRAP_SALT_BYTES];
    memcpy(both, vector("cluster key").data, WRAPPING_KEY_BYTES);
    memset(both + WRAPPING_KEY_BYTES, 0x33, WRAPPING_KEY_BYTES);
    memset(salt, 0x22, sizeof(salt));
    const struct slice secrets[] = { SLICE_EMPTY, { both, 32 }, { both + 32, 32 }, { both, 64 }, { customer_key, 32 } };
    for (enum sse_mode mode = SSE_S3; mode <= SSE_CUSTOMER; mode++) {
        struct enc made = ENC_INIT;
        const struct key_wrap wrap = { .mode = mode, .cluster_blob = slice_str("\1"), .arn = slice_str("arn"), .context = slice_str("{}"),
                                       .blob = slice_str("blob") };
        key_wrap_close(&wrap, secrets[mode], salt, &key, &made);
        vector_check(names[mode], enc_slice(&made));
        assert_true(wrap_opens(enc_slice(&made)));
        for (size_t bit = 0; bit < 8 * made.len; bit++) {
            flip(enc_slice(&made), bit);
            assert_false(wrap_opens(enc_slice(&made)));
            flip(enc_slice(&made), bit);
            assert_false(wrap_opens(slice_of(made.data, bit / 8)));
        }
        enc_free(&made);
    }
}

static enum errc body_open(const struct meta_body *body, struct meta_object_reply *ret)
{
    struct object_seal seal = { .key = key };
    *ret = (struct meta_object_reply){ .row.size = 5, .body = *body, .inline_bytes = body->inline_bytes };
    return envelope_open(&seal, &arena, ret);
}

static void an_envelope_with_small_bytes(void **state)
{
    (void)state;
    struct meta_envelope envelope;
    struct meta_object_reply reply;
    struct meta_body body = { .user_metadata = slice_str("\1a\1b"), .data_kind = META_DATA_INLINE, .inline_bytes = slice_str("hello") };
    assert_int_equal(envelope_close(&env, &key, SLICE_EMPTY, &arena, &body), ERRC_OK);
    assert_int_equal(envelope_close_inline(&env, &key, &arena, &body), ERRC_OK);
    assert_true(meta_envelope_split(body.user_metadata, &envelope));
    struct dec dec = dec_of(envelope.contents);
    const struct slice small = vector("small");
    vector_check("contents", dec_bytes(&dec));
    assert_true(slice_equal_str(dec_raw(&dec, 12), "UUUUUUUUUUUU") && slice_equal(dec_raw(&dec, 16), slice_skip(small, 5)) && dec_done(&dec));
    assert_true(slice_equal(body.inline_bytes, slice_of(small.data, 5)));
    assert_int_equal(body_open(&body, &reply), ERRC_OK);
    assert_true(slice_equal_str(reply.inline_bytes, "hello") && slice_equal_str(reply.body.user_metadata, "\1a\1b"));

    const struct slice sealed[] = { body.user_metadata, body.inline_bytes };
    for (size_t i = 0; i < 2; i++) {
        for (size_t bit = 0; bit < 8 * sealed[i].len; bit++) {
            flip(sealed[i], bit);
            assert_int_equal(body_open(&body, &reply), ERRC_CORRUPT);
            flip(sealed[i], bit);
        }
    }
    while (body.user_metadata.len-- > 0) {
        assert_int_equal(body_open(&body, &reply), ERRC_CORRUPT);
    }
}

static void keys_of_extents(void **state)
{
    (void)state;
    uint8_t data_key[DATA_KEY_BYTES], nonce[AEAD_NONCE_BYTES], unit[5 + AEAD_TAG_BYTES];
    struct wrapped_key wrapped;
    struct meta_data_extent ref = { .extent.transform.kind = TRANSFORM_SEALED, .offset = 5, .part_number = 2, .part_offset = 1000,
                                    .object_offset = 1000 + 67092480 + 5 };
    memset(ref.extent.transform.key_ref, 0x66, 16);
    extent_key_derive(&key, &ref.extent.transform, 2, 67092480, data_key);
    vector_check("data key", slice_of(data_key, sizeof(data_key)));
    sealed_unit_nonce(&ref.extent.transform, 1, nonce);
    aead_seal_once(data_key, nonce, SLICE_EMPTY, slice_str("hello"), unit, unit + 5);
    vector_check("unit", slice_of(unit, sizeof(unit)));
    assert_true(extent_key_share(&env, &key, &ref, &key, 0, 0, &wrapped));
    vector_check("wrapped key", slice_of(wrapped.bytes, sizeof(wrapped.bytes)));
}

static void tags(void **state)
{
    (void)state;
    struct slice sealed = slice_str("\1a\1b");
    assert_int_equal(tags_close(&mock, &env, &arena, &sealed), ERRC_OK);
    vector_check("tags", sealed);
    struct slice opened = sealed;
    assert_int_equal(tags_open(&mock, &arena, &opened), ERRC_OK);
    assert_true(slice_equal_str(opened, "\1a\1b"));
    for (size_t bit = 16; bit < 8 * sealed.len; bit++) { /* behind the mark, without which they are no sealed ones */
        opened = sealed;
        flip(sealed, bit);
        assert_int_equal(tags_open(&mock, &arena, &opened), ERRC_CORRUPT);
        flip(sealed, bit);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wraps_of_every_mode),
        cmocka_unit_test(an_envelope_with_small_bytes),
        cmocka_unit_test(keys_of_extents),
        cmocka_unit_test(tags),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
