/*
 * Fuzz target: messages between a site and its standby, with the reports, indexes and KMS records in them.
 * The input as it is must not open. It is then encrypted as a site would do it, so that mutations reach the decoders.
 */
#include "common/base/digest.h"
#include "common/base/env.h"
#include "features/kms/kms_record.h"
#include "features/replication/site/site_message.h"

#include <stdlib.h>

#define SECRET "the root secret of the standby"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t nonce[SEALED_BOX_NONCE_BYTES];
static uint8_t key[SEALED_BOX_KEY_BYTES];

static void report_check(struct slice bytes)
{
    struct site_report report, again;
    struct enc encoded = ENC_INIT;
    if (!site_report_decode(bytes, &report)) {
        return;
    }
    site_report_encode(&encoded, &report);
    if (!site_report_decode(enc_slice(&encoded), &again) || again.cursor_ms != report.cursor_ms ||
        strcmp(again.held_by, report.held_by) != 0) {
        abort();
    }
    enc_free(&encoded);
}

static void state_check(struct slice bytes)
{
    struct site_state state = { .role = META_SITE_NONE }, again = state;
    struct enc encoded = ENC_INIT;
    (void)site_bucket_can_follow(bytes, &(struct meta_bucket){ .id = 0 });
    if (!site_state_decode(bytes, &state)) {
        return;
    }
    site_state_encode(&encoded, &state);
    if (!site_state_decode(enc_slice(&encoded), &again) || again.epoch != state.epoch || again.step != state.step) {
        abort();
    }
    enc_free(&encoded);
}

/* Records of users and roles have a target of their own: identity_record_fuzz.c. */
static void record_check(struct slice name, struct slice value)
{
    struct identity_terms terms = { .count = 0 };
    struct enc box = ENC_INIT;
    if (name.len == 0 || value.len == 0) {
        return;
    }
    sealed_box_close(key, nonce, name, value, &box);
    kms_record_terms_add(key, name, enc_slice(&box), &terms);
    kms_record_unref(kms_record_open(key, name, enc_slice(&box), true));
    enc_free(&box);
}

static void round_trip_check(const struct site_message *message)
{
    struct enc box = ENC_INIT, text = ENC_INIT;
    struct site_message again;
    site_message_seal(env_real(), SECRET, message, &box);
    if (!site_message_open(SECRET, enc_slice(&box), &text, &again) || again.ask != message->ask || again.beat != message->beat ||
        !slice_equal(again.name, message->name) || !slice_equal(again.value, message->value)) {
        abort();
    }
    site_text_end(&text);
    enc_free(&box);
}

static bool request_opens(struct slice box)
{
    struct enc text = ENC_INIT;
    struct site_message message;
    const bool opens = site_message_open(SECRET, box, &text, &message);
    if (opens) {
        round_trip_check(&message);
        report_check(message.value);
        state_check(message.value);
        record_check(message.name, message.value);
    }
    site_text_end(&text);
    return opens;
}

static void answer_check(struct slice request_box, struct slice input)
{
    struct enc box = ENC_INIT, text = ENC_INIT;
    struct slice answer;
    struct meta_pair pair;
    sealed_box_close(key, nonce, slice_of(nonce, sizeof(nonce)), input, &box);
    const bool opens = site_answer_open(SECRET, request_box, enc_slice(&box), &text, &answer);
    for (size_t at = 0; opens && meta_pairs_next(answer, &at, &pair);) {
        if (at > answer.len) {
            abort();
        }
    }
    site_text_end(&text);
    enc_free(&box);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice input = slice_of(data, size);
    struct enc box = ENC_INIT;
    hmac_sha256(slice_str(SECRET), slice_str("cairn site"), key); /* docs/formats/sites.md */
    if (request_opens(input)) {
        abort();
    }
    if (size == 0) {
        return 0;
    }
    sealed_box_close(key, nonce, slice_str("request"), input, &box);
    (void)request_opens(enc_slice(&box));
    answer_check(enc_slice(&box), input);
    enc_free(&box);
    return 0;
}
