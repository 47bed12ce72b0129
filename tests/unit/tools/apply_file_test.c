/*
 * Goal: the file of `cairn apply` means what it looks like, or is refused with its line; no refusal repeats a value.
 * Method: tables; and a good file changed at random (APPLY_SEED), under the sanitizers.
 */
#include "tools/cli/apply/apply_file.h"

#include "common/base/mem.h"
#include "tests/sim/lib/seed_settings.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define ROUNDS 5000
#define VOTER "nodes:\n  v: {address: 10.0.0.1, roles: [metadata]}\n"

static const char good[] =
    "nodes:\n"
    "  m1: {address: 10.0.0.1, roles: [metadata, storage-node], disks: &disks [/srv/cairn/d1]}\n"
    "  m2: {address: 'fd00::2', zone: 01, roles: [storage-node], disks: *disks}\n"
    "classes: {A: 8+4}\n"
    "policies:\n"
    "  p: '{\"Statement\": {\"Effect\": \"Allow\", \"Action\": \"s3:*\", \"Resource\": \"*\"}}'\n"
    "  q:\n"
    "    Version: 2012-10-17\n"
    "    Statement: [{Effect: Deny, Action: 's3:*', Resource: '*', Condition: {Bool: {aws:SecureTransport: false}}}]\n"
    "users:\n"
    "  ann:\n"
    "groups:\n"
    "buckets:\n"
    "  logs: {versioning: Yes, quota: {size: 1.5KiB, objects: 2e+06, soft_size: none}, tags: {no: 1.10}, policy: {}}\n";

static void values_are_what_their_keys_want(void **state)
{
    static const char meant[] =
        "{\"nodes\": {\"m1\": {\"address\": \"10.0.0.1\", \"roles\": [\"metadata\", \"storage-node\"], \"disks\": [\"/srv/cairn/d1\"]},"
        " \"m2\": {\"address\": \"fd00::2\", \"zone\": \"01\", \"roles\": [\"storage-node\"], \"disks\": [\"/srv/cairn/d1\"]}},"
        " \"classes\": {\"A\": \"8+4\"}, \"users\": {\"ann\": {}}, \"groups\": {},"
        " \"policies\": {\"p\": {\"Statement\": {\"Effect\": \"Allow\", \"Action\": \"s3:*\", \"Resource\": \"*\"}},"
        " \"q\": {\"Version\": \"2012-10-17\", \"Statement\": [{\"Effect\": \"Deny\", \"Action\": \"s3:*\", \"Resource\": \"*\","
        " \"Condition\": {\"Bool\": {\"aws:SecureTransport\": false}}}]}},"
        " \"buckets\": {\"logs\": {\"versioning\": true, \"quota\": {\"size\": 1536, \"objects\": 2000000, \"soft_size\": null},"
        " \"tags\": {\"no\": \"1.10\"}, \"policy\": null}}}";
    struct apply_file file;
    struct error e = ERROR_INIT;
    json_t *wanted = json_loads(meant, 0, NULL);
    (void)state;
    assert_int_equal(apply_file_parse(&file, "f", slice_str(good), &e), ERRC_OK);
    assert_true(json_equal(file.root, wanted));
    apply_file_done(&file);
    json_decref(wanted);
}

static void refusals_name_the_line_and_no_value(void **state)
{
    static const struct {
        const char *text, *where, *words;
    } rows[] = {
        { "# nothing\n", "f:1: ", "empty" },
        { "- users\n", "f:1: ", "KEY: VALUE" },
        { "users:\nbukets:\n", "f:2: ", "unknown key 'bukets'" },
        { "users:\n\nusers:\n", "f:3: ", "given twice" },
        { "users:\n  ann:\n  ANN:\n", "f:3: ", "given twice" },
        { "users:\n  Root:\n", "f:2: ", "is not root" },
        { "users:\n\tann:\n", "f:2: ", "not with tabs" },
        { "```yaml\nusers:\n```\n", "f:1: ", "lines with ```" },
        { "s3:\xc2\xa0http://a\nusers:\n", "f:2: ", "no-break spaces" },
        { "users:\n  \xfc: {}\n", "f:2: ", "UTF-8" },
        { "users:\n  \"a\\0b\": {}\n", "f:2: ", "zero byte" },
        { "users:\n  ann: {policies: readwrite}\n", "f:2: ", "must be a list" },
        { "users:\n  ann:\n    policies:\n", "f:3: ", "must be a list" },
        { "users:\n  ann:\n    policies:\n      - a\n      - a\n", "f:5: ", "twice" },
        { "users:\n  ann: {secret_key: HIDDEN}\n", "f:2: ", "secret_key_file" },
        { "users:\n  ann: {secret_key:HIDDEN}\n", "f:2: ", "" },
        { "users:\n  ann: {access_key: ANN}\n", "f:2: ", "must be combined with" },
        { "users:\n  ann: {access_key: ANN, secret_key_file: HIDDEN}\n", "f:2: ", "cannot be read" },
        { "users:\n  ann: {access_key: !vault HIDDEN}\n", "f:2: ", "a tag" },
        { "users:\n  ann: {access_key: {{ key }} }\n", "f:2: ", "'access_key' must be" },
        { "users:\n  a: &a {}\n  b: {<<: *a}\n", "f:3: ", "'<<' is not supported" },
        { "users:\n---\nbuckets:\n", "f:3: ", "second document" },
        { "classes: {A: 4}\n", "f:1: ", "K+M" },
        { "buckets:\n  Logs:\n", "f:2: ", "not a valid name" },
        { "buckets:\n  logs:\n    versioning: maybe\n", "f:3: ", "true or false" },
        { "buckets:\n  logs: {quota: {size: \"1,5 GB\"}}\n", "f:2: ", "a size" },
        { "buckets:\n  logs: {quota: {objects: 1,000}}\n", "f:2: ", "unknown key '000'" },
        { "buckets:\n  logs: {quota: {size: 1GB, soft_size: 2GB}}\n", "f:2: ", "never warn" },
        { "buckets:\n  logs: {object_lock: true, versioning: false}\n", "f:2: ", "needs versioning" },
        { "buckets:\n  logs:\n    tags: {a: <b>}\n", "f:3: ", "a tag's key has" },
        { "buckets:\n  logs:\n    policy: {Statement: [{Effect: Allow}]}\n", "f:3: ", "the policy is refused" },
        { "policies:\n  p: &p {Statement: *p}\n", "f:2: ", "refers to itself" },
        { "policies: [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]\n", "f:1: ", "too deeply" },
        { "erasure: 4+2\n", "f:1: ", "requires 'nodes'" },
        { "nodes:\n", "f:1: ", "the role metadata" },
        { VOTER "  a: {address: 10.0.0.2, roles: [metadata]}\n  b: {address: 10.0.0.3, roles: [metadata]}\n"
                "  c: {address: 10.0.0.4, roles: [metadata]}\n  d: {address: 10.0.0.5, roles: [metadata]}\n"
                "  e: {address: 10.0.0.6, roles: [metadata]}\n",
          "f:", "1 to 5 machines" },
        { VOTER "  w: {address: 10.0.0.1, roles: [gateway]}\n", "f:3: ", "the address of v" },
        { VOTER "  w: {address: '10.0.0.2:7000', roles: []}\n", "f:3: ", "without a port" },
        { VOTER "  w: {address: 10.0.0.2, roles: [storage-node]}\n", "f:3: ", "must be given together" },
        { VOTER "  w: {address: 10.0.0.2, roles: [storage-node], disks: [/srv/cairn/../../etc]}\n", "f:3: ", "'disks' must be" },
        { VOTER "  w: {address: 10.0.0.2, roles: [storage-node], disks: ['/srv/cairn/a b']}\n", "f:3: ", "'disks' must be" },
        { VOTER "  w: {address: 10.0.0.2, roles: [], ssh: -v}\n", "f:3: ", "'ssh' must be" },
    };
    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct apply_file file;
        struct error e = ERROR_INIT;
        if (apply_file_parse(&file, "f", slice_str(rows[i].text), &e) != ERRC_INVALID || strstr(e.text, rows[i].where) != e.text ||
            strstr(e.text, rows[i].words) == NULL || strstr(e.text, "HIDDEN") != NULL) {
            fail_msg("%s-> %s", rows[i].text, e.text);
        }
        apply_file_done(&file);
    }
}

static size_t draw(uint64_t *seed, size_t below)
{
    *seed = *seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (size_t)(*seed >> 33) % below;
}

/* A byte gets another value, or a stretch takes the place of another. */
static void text_spoil(char *text, size_t len, uint64_t *seed)
{
    static const char marks[] = "{}[]:,&*!|>'\"#-? \n\t\r\\%\x1b\xff";
    size_t at = draw(seed, len), from = draw(seed, len);
    if (draw(seed, 2) == 0) {
        text[at] = marks[draw(seed, sizeof(marks))];
    } else {
        memmove(text + at, text + from, draw(seed, len - (at > from ? at : from)) % 12);
    }
}

static void any_text_is_taken_or_refused_with_a_line(void **state)
{
    uint64_t seed = seed_variable_or_exit("APPLY_SEED", 0, SEED_MAX, 1);
    unsigned taken_count = 0;
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct apply_file file;
        struct error e = ERROR_INIT;
        char *text = mem_strdup(good);
        for (size_t i = draw(&seed, 3); i < 3; i++) {
            text_spoil(text, strlen(good), &seed);
        }
        enum errc rc = apply_file_parse(&file, "f", slice_of(text, strlen(good)), &e);
        bool is_told = rc == ERRC_INVALID && strncmp(e.text, "f:", 2) == 0 && strtoul(e.text + 2, NULL, 10) > 0;
        if (rc != ERRC_OK && (!is_told || strpbrk(e.text, "\x1b\n") != NULL)) {
            fail_msg("round %u: %s-> %s", round, text, e.text);
        }
        taken_count += rc == ERRC_OK;
        apply_file_done(&file);
        mem_free(text);
    }
    assert_in_range(taken_count, 1, ROUNDS - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_are_what_their_keys_want),
        cmocka_unit_test(refusals_name_the_line_and_no_value),
        cmocka_unit_test(any_text_is_taken_or_refused_with_a_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
