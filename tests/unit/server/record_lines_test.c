/* Whatever a client sends, a line keeps its fields, and has no secret of a query. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "features/telemetry/record_lines.h"

#include <jansson.h>

#define ROUNDS 20000
#define FIELDS 26

static uint64_t seed = 20261226;

static unsigned below(unsigned bound)
{
    seed = seed * UINT64_C(6364136223846793005) + 1442695040888963407;
    return (unsigned)(seed >> 33) % bound;
}

static struct slice any_text(struct enc *out)
{
    static const char *const pieces[] = { " ", "\"", "\\", "\n", "\r", "%", "=", "a", "-", "/", "\xff", "\xc3\xbc", "\t", "\x7f" };
    for (unsigned i = below(6); i > 0; i--) {
        const char *piece = pieces[below(sizeof(pieces) / sizeof(pieces[0]))];
        enc_raw(out, piece, strlen(piece));
    }
    return enc_slice(out);
}

static struct slice any_url(struct enc *out)
{
    static const char *const names[] = { "X-Amz-Signature", "amp;x-amz-signature", "X-Amz-%53ignature", "Signature",
                                         "X-Amz-Security-Token" };
    (void)any_text(out);
    enc_format(out, "?%s%s=SECRET&", below(2) == 0 ? "a=1&" : "", names[below(sizeof(names) / sizeof(names[0]))]);
    return any_text(out);
}

/* As readers of such logs split: at spaces outside of quotes. The time has one. */
static size_t fields_count(struct slice line)
{
    size_t count = 0;
    bool is_quoted = false;
    for (size_t i = 0; i + 1 < line.len; i++) {
        assert_in_range(line.data[i], ' ', '~');
        is_quoted = is_quoted != (line.data[i] == '"');
        assert_false(!is_quoted && line.data[i] == ' ' && line.data[i + 1] <= ' ');
        count += !is_quoted && line.data[i] == ' ';
    }
    assert_false(is_quoted);
    return count;
}

static void one_line_check(struct slice line)
{
    assert_ptr_equal(memchr(line.data, '\n', line.len), line.data + line.len - 1);
    assert_null(memmem(line.data, line.len, "SECRET", strlen("SECRET")));
}

static void round_run(void)
{
    struct enc texts[7] = { ENC_INIT }, access = ENC_INIT, audit = ENC_INIT;
    const struct s3_header headers[] = { { slice_str("User-Agent"), any_text(&texts[0]) }, { slice_str("Referer"), any_url(&texts[1]) },
                                         { slice_str("Host"), any_text(&texts[2]) } };
    const struct s3_request s3 = { .method = slice_str("GET"), .target = any_url(&texts[3]), .headers = headers, .header_count = below(4),
                                   .key = any_text(&texts[4]), .operation = (enum s3_operation)below(S3_OPERATION_COUNT) };
    const struct meta_bucket bucket = { .owner = slice_str("owner") };
    const struct record_subject subject = { .role = (enum record_role)below(3), .bucket = &bucket, .bucket_name = any_text(&texts[5]),
                                            .key = s3.key, .version_id = any_text(&texts[6]) };
    const struct request_record record = { .subject = &subject, .number = below(2), .s3 = &s3, .http = &(struct http_request){ .peer = "" },
                                           .auth = &(struct auth_result){ .form = (enum auth_form)below(4) }, .id = "ID", .host_id = "HOST",
                                           .status = 200 * below(2) };
    access_line_write(&access, &record);
    one_line_check(enc_slice(&access));
    assert_int_equal(fields_count(enc_slice(&access)), FIELDS);
    audit_line_write(&audit, "node", &record);
    one_line_check(enc_slice(&audit));
    json_t *json = json_loadb((const char *)audit.data, audit.len, 0, NULL);
    assert_string_equal(json_string_value(json_object_get(json, "id")), record.number == 0 ? "ID" : "ID-1");
    assert_true(slice_equal_str(audit_line_id(enc_slice(&audit)), record.number == 0 ? "ID" : "ID-1"));
    json_decref(json);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        enc_free(&texts[i]);
    }
    enc_free(&access);
    enc_free(&audit);
}

static void any_request_is_one_line(void **state)
{
    (void)state;
    for (unsigned i = 0; i < ROUNDS; i++) {
        round_run();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(any_request_is_one_line) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
