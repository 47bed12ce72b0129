/* Goal: rules that conflict are refused wherever they stand in the document. Method: random rules, judged pair by pair. */
#include "gateway/events/replication_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define RULES 5

struct rule {
    unsigned id, priority;
    char prefix[8];
    bool has_filter;
};

static bool conflict(const struct rule *one, const struct rule *other)
{
    if (one->id == other->id || one->has_filter != other->has_filter) {
        return true;
    }
    return one->has_filter ? one->priority == other->priority : slice_starts(slice_str(one->prefix), slice_str(other->prefix));
}

static void rule_write(struct enc *body, const struct rule *rule)
{
    enc_format(body, "<Rule><ID>%u</ID><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::far</Bucket></Destination>", rule->id);
    if (rule->has_filter) {
        enc_format(body, "<Priority>%u</Priority><Filter/>", rule->priority);
        enc_format(body, "<DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication></Rule>");
    } else {
        enc_format(body, "<Prefix>%s</Prefix></Rule>", rule->prefix);
    }
}

static bool is_accepted(const struct rule rules[RULES])
{
    struct enc body = ENC_INIT;
    enc_format(&body, "<ReplicationConfiguration><Role></Role>");
    for (unsigned i = 0; i < RULES; i++) {
        rule_write(&body, &rules[i]);
    }
    enc_format(&body, "</ReplicationConfiguration>");
    struct arena arena;
    struct s3_xml_node *root;
    struct s3_error_info err = S3_ERROR_INFO_INIT;
    arena_init(&arena, 1u << 20);
    const enum s3_error code = s3_document_read_new(&arena, enc_slice(&body), body.len, &replication_document, &root, &err);
    arena_done(&arena);
    enc_free(&body);
    return code == S3_ERROR_NONE;
}

static void any_conflict_is_found(void **state)
{
    (void)state;
    unsigned seed = 1;
    for (unsigned round = 0; round < 2000; round++) {
        struct rule rules[RULES];
        for (unsigned i = 0; i < RULES; i++) {
            rules[i].id = (unsigned)rand_r(&seed) % 50;
            rules[i].priority = (unsigned)rand_r(&seed) % 30;
            rules[i].has_filter = (round % 2 == 0) == (rand_r(&seed) % 30 > 0);
            (void)snprintf(rules[i].prefix, sizeof(rules[i].prefix), "%d", rand_r(&seed) % 60);
        }
        bool has_conflict = false;
        for (unsigned i = 0; i < RULES * RULES; i++) {
            has_conflict = has_conflict || (i / RULES != i % RULES && conflict(&rules[i / RULES], &rules[i % RULES]));
        }
        assert_int_equal(is_accepted(rules), !has_conflict);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(any_conflict_is_found) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
