/*
 * Goal: intel-ipsec-mb is used only if it computes what OpenSSL does.
 *
 * Method: faults are planted in its table of functions for this processor.
 */
#include "common/base/crypto/aead.h"
#include "common/base/crypto/aead_parts.h"

#ifdef CAIRN_IPSEC_MB
#include <intel-ipsec-mb.h>
#endif

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* Test case 14 of the GCM specification: a key, a nonce and a block of zeros. */
static void the_library_in_use_computes_gcm(void **state)
{
    const uint8_t zeros[AEAD_KEY_BYTES_MAX] = { 0 };
    uint8_t target[16], tag[AEAD_TAG_BYTES];
    (void)state;
    aead_seal_once(zeros, zeros, SLICE_EMPTY, slice_of(zeros, sizeof(target)), target, tag);
    assert_memory_equal(tag, "\xd0\xd1\xc8\xa7\x99\x99\x6b\xf0\x26\x5b\x98\xb5\xd4\x8a\xb9\x19", sizeof(tag));
}

#ifdef CAIRN_IPSEC_MB
static aes_gcm_enc_dec_update_t sound_update;

static void faulty_update(const struct gcm_key_data *key, struct gcm_context_data *message, uint8_t *out, const uint8_t *in, uint64_t len)
{
    sound_update(key, message, out, in, len);
    if (len > 1000 && len % 2 == 1) {
        out[len - 1] ^= 1;
    }
}

static void a_library_that_differs_is_not_used(void **state)
{
    (void)state;
    IMB_MGR *table = alloc_mb_mgr(0);
    init_mb_mgr_auto(table, NULL);
    aes_gcm_enc_dec_update_t *updates[] = { &table->gcm128_enc_update, &table->gcm128_dec_update, &table->gcm256_enc_update,
                                            &table->gcm256_dec_update };
    for (size_t i = 0; i < sizeof(updates) / sizeof(updates[0]); i++) {
        sound_update = *updates[i];
        *updates[i] = faulty_update;
        assert_false(aead_ipsec_mb_agrees(table));
        *updates[i] = sound_update;
    }
    assert_true(aead_ipsec_mb_agrees(table));
    free_mb_mgr(table);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_library_in_use_computes_gcm),
#ifdef CAIRN_IPSEC_MB
        cmocka_unit_test(a_library_that_differs_is_not_used),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
