/* Blobs, names and the cache of the KMS. The vectors are made with Python's hmac and cryptography from docs/formats/keys.md. */
#include "common/base/hex.h"
#include "features/kms/external/key_cache.h"
#include "features/kms/kms_blob.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define CONTEXT "{\"a\":\"b\"}"
#define VECTOR \
    "01000102030405060708090a0b0c0d0e0f0203616263404142434445464748494a4b4c4d4e4f505152535455565758595a5b" \
    "e8756f3777b9e81ca427a022e4af5818c741d772e1b44971"
#define VECTOR_BYTES (sizeof(VECTOR) / 2)
#define ID "00010203-0405-0607-0809-0a0b0c0d0e0f"
#define ARN "arn:aws:kms:eu-1:123456789012:"

static struct kms_blob_keys keys_of_vector(void)
{
    struct kms_blob_keys keys;
    memset(keys.material, 0x11, sizeof(keys.material));
    memset(keys.remote, 0x22, sizeof(keys.remote));
    return keys;
}

/* In memory of its own length, so that a read beyond it shows. */
static bool opens(const uint8_t *bytes, size_t len, const struct kms_blob_keys *keys, const char *context)
{
    struct kms_blob blob;
    struct enc plain = ENC_INIT;
    uint8_t *copy = malloc(len + (len == 0));
    memcpy(copy, bytes, len);
    const bool is = kms_blob_parse(slice_of(copy, len), &blob) && kms_blob_open(&blob, keys, slice_str(context), &plain);
    assert_true(is ? slice_equal_str(enc_slice(&plain), "data key") : plain.len == 0);
    enc_free(&plain);
    free(copy);
    return is;
}

static void a_blob_is_as_documented(void **state)
{
    const struct kms_blob_keys keys = keys_of_vector();
    struct kms_blob blob = { .version = 2, .remote = slice_str("abc") };
    uint8_t wanted[VECTOR_BYTES], random[KMS_BLOB_RANDOM_BYTES];
    struct enc made = ENC_INIT;
    (void)state;
    for (uint8_t i = 0; i < KMS_BLOB_RANDOM_BYTES; i++) {
        random[i] = (uint8_t)(0x40 + i);
        blob.key_id[i % KMS_ID_BYTES] = i % KMS_ID_BYTES;
    }
    assert_true(hex_decode(VECTOR, 2 * VECTOR_BYTES, wanted));
    kms_blob_seal(&blob, &keys, random, slice_str(CONTEXT), slice_str("data key"), &made);
    assert_int_equal(made.len, sizeof(wanted));
    assert_memory_equal(made.data, wanted, sizeof(wanted));
    enc_free(&made);
}

static void no_bit_of_it_changes_unnoticed(void **state)
{
    struct kms_blob_keys keys = keys_of_vector();
    uint8_t bytes[VECTOR_BYTES];
    (void)state;
    assert_true(hex_decode(VECTOR, 2 * VECTOR_BYTES, bytes));
    assert_true(opens(bytes, sizeof(bytes), &keys, CONTEXT));
    assert_false(opens(bytes, sizeof(bytes), &keys, ""));
    for (size_t bit = 0; bit < 8 * sizeof(bytes); bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(opens(bytes, sizeof(bytes), &keys, CONTEXT));
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_false(opens(bytes, bit / 8, &keys, CONTEXT));
    }
    keys.remote[0] ^= 1;
    assert_false(opens(bytes, sizeof(bytes), &keys, CONTEXT));
}

static void keys_are_called_in_five_ways(void **state)
{
    static const char *const rows[][3] = { { ID, "", "" }, { ARN "key/" ID, "123456789012", "" }, { "alias/" ID, "", ID },
                                           { ARN "alias/a/b", "123456789012", "a/b" }, { "my-key", "", "my-key" }, { "", "", "aws/s3" } };
    static const char *const wrong[] = { "alias/", "a b", ARN, (ARN "key/x"), (ARN ID), ("arn:aws:kms:r:12345678901:key/" ID),
                                         "arn:aws:s3:::b" };
    char text[KMS_RECORD_NAME_BYTES];
    struct kms_name name;
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_true(kms_name_parse(slice_str(rows[i][0]), &name));
        assert_true(slice_equal_str(name.account, rows[i][1]) && slice_equal_str(name.alias, rows[i][2]));
        kms_id_text(name.id, text);
        assert_true(name.alias.len > 0 || strcmp(text, ID) == 0);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        assert_false(kms_name_parse(slice_str(wrong[i]), &name));
    }
    kms_id_of_default(slice_str("owner"), name.id);
    kms_key_record_name(name.id, text);
    assert_string_equal(text, "kms-key/ae693b07-efa5-8b3b-b25a-42a5a0c639f8");
    kms_alias_record_name(slice_str("owner"), slice_str("reports"), text);
    assert_string_equal(text, "kms-alias/7e68e45ecd29059c1784c1b2ad5c205bbe09185f");
}

static void what_is_taken_for_a_name_lies_in_it(void **state)
{
    static const char *const seeds[] = { ARN "key/" ID, ARN "alias/a", ID };
    static const char others[] = ":/-a0\xff";
    unsigned seed = 25;
    (void)state;
    for (unsigned round = 0; round < 50000; round++) {
        const char *from = seeds[round % 3];
        const size_t len = round % 2 == 0 ? strlen(from) : 1 + (size_t)rand_r(&seed) % strlen(from);
        uint8_t *text = malloc(len);
        struct kms_name name;
        memcpy(text, from, len);
        text[(size_t)rand_r(&seed) % len] = (uint8_t)others[(size_t)rand_r(&seed) % sizeof(others)];
        if (kms_name_parse(slice_of(text, len), &name)) {
            assert_true(name.account.len == 0 || name.account.len == ACCOUNT_NUMBER_BYTES);
            assert_true(name.alias.len > 0 ? name.alias.data + name.alias.len == text + len : len >= strlen(ID));
        }
        free(text);
    }
}

static void the_cache_is_bounded_in_time_and_room(void **state)
{
    struct key_cache *cache = key_cache_create(100);
    uint8_t name[KEY_CACHE_NAME_BYTES] = { 0 }, key[KEY_CACHE_KEY_BYTES] = { 7 }, got[KEY_CACHE_KEY_BYTES];
    struct enc beside = ENC_INIT;
    (void)state;
    key_cache_put(cache, name, name, slice_str("earlier"), 999);
    key_cache_put(cache, name, key, slice_str("cipher"), 1000);
    assert_true(key_cache_get(cache, name, 1099, got, &beside) && got[0] == 7 && slice_equal_str(enc_slice(&beside), "cipher"));
    assert_false(key_cache_get(cache, name, 1100, got, NULL));
    key_cache_sweep(cache, 1099);
    assert_int_equal(key_cache_count(cache), 1);
    key_cache_sweep(cache, 1100);
    assert_int_equal(key_cache_count(cache), 0);
    for (uint32_t i = 0; i < 3 * KEY_CACHE_ENTRIES; i++) {
        memcpy(name, &i, sizeof(i));
        key_cache_put(cache, name, name, slice_str("x"), 2000 + i / KEY_CACHE_ENTRIES);
    }
    assert_int_equal(key_cache_count(cache), KEY_CACHE_ENTRIES);
    for (uint32_t i = 0; i < 3 * KEY_CACHE_ENTRIES; i++) {
        memcpy(name, &i, sizeof(i));
        assert_int_equal(key_cache_get(cache, name, 2003, got, NULL) && memcmp(got, name, sizeof(got)) == 0, i >= 2 * KEY_CACHE_ENTRIES);
    }
    enc_free(&beside);
    key_cache_destroy(cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_blob_is_as_documented),
        cmocka_unit_test(no_bit_of_it_changes_unnoticed),
        cmocka_unit_test(keys_are_called_in_five_ways),
        cmocka_unit_test(what_is_taken_for_a_name_lies_in_it),
        cmocka_unit_test(the_cache_is_bounded_in_time_and_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
