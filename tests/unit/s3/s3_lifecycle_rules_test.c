/*
 * Goal: what a lifecycle configuration does with a version is what S3-SURFACE 4.22 says.
 * Method: cases in a table; and random rules and versions against a second evaluator, which goes from midnight to midnight and asks each
 * rule whether the version has been there for long enough.
 */
#include "gateway/s3/documents/s3_lifecycle_rules.h"

#include "common/base/codec.h"
#include "common/base/mem.h"
#include "common/base/storage_class.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define DAY ((uint64_t)LIFECYCLE_DAY_MS)
#define ROUNDS 2000   /* configurations */
#define VERSIONS 500  /* for each: a million in all */
#define RULES_MAX 4

static struct lifecycle_rules rules_of(struct arena *arena, const char *inner)
{
    struct lifecycle_rules rules;
    const char *text = arena_format(arena, "all_storage_classes_128K\n<LifecycleConfiguration>%s</LifecycleConfiguration>", inner);
    assert_int_equal(lifecycle_rules_read(arena, slice_str(text), &rules), S3_ERROR_NONE);
    return rules;
}

#define RULE(status, inner) "<Rule><ID>r</ID><Status>" status "</Status>" inner "</Rule>"
#define ALL "<Filter/>"

/* 15 January 2026, 10:30, and midnight of the 19th: the example of AWS's guide. */
#define WRITTEN_MS 1768473000000ull
#define GOES_MS 1768780800000ull

static void the_time_of_each_action(void **state)
{
    (void)state;
    static const struct {
        const char *rule;
        struct lifecycle_version version;
        enum lifecycle_act act;
        uint64_t due_ms;
    } rows[] = {
#define CURRENT .is_current = true, .since_ms = WRITTEN_MS
        { RULE("Enabled", ALL "<Expiration><Days>3</Days></Expiration>"), { CURRENT }, LIFECYCLE_EXPIRE, GOES_MS },
        { RULE("Disabled", ALL "<Expiration><Days>3</Days></Expiration>"), { CURRENT }, LIFECYCLE_KEEP, 0 },
        { RULE("Enabled", ALL "<Expiration><Days>3</Days></Expiration>"), { .is_current = true, .since_ms = GOES_MS - 3 * DAY },
          LIFECYCLE_EXPIRE, GOES_MS }, /* written at midnight */
        { RULE("Enabled", ALL "<Expiration><Days>3</Days></Expiration>"), { .since_ms = WRITTEN_MS }, LIFECYCLE_KEEP, 0 },
        { RULE("Enabled", ALL "<Expiration><Date>2026-01-19T00:00:00Z</Date></Expiration>"), { CURRENT }, LIFECYCLE_EXPIRE, GOES_MS },
        { RULE("Enabled", ALL "<Expiration><Days>3</Days></Expiration>"), { CURRENT, .is_marker = true }, LIFECYCLE_KEEP, 0 },
        { RULE("Enabled", ALL "<Expiration><Days>3</Days></Expiration>"), { CURRENT, .is_marker = true, .is_alone = true },
          LIFECYCLE_DROP_MARKER, GOES_MS },
        { RULE("Enabled", ALL "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"),
          { CURRENT, .is_marker = true, .is_alone = true }, LIFECYCLE_DROP_MARKER, WRITTEN_MS },
        { RULE("Enabled", ALL "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"),
          { CURRENT, .is_alone = true }, LIFECYCLE_KEEP, 0 },
        { RULE("Enabled", "<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter><Expiration><Days>3</Days></Expiration>"),
          { CURRENT, .is_marker = true, .is_alone = true }, LIFECYCLE_KEEP, 0 },
        { RULE("Enabled", ALL "<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays></NoncurrentVersionExpiration>"),
          { .since_ms = WRITTEN_MS }, LIFECYCLE_DROP, GOES_MS },
        { RULE("Enabled", ALL "<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays><NewerNoncurrentVersions>2"
                              "</NewerNoncurrentVersions></NoncurrentVersionExpiration>"),
          { .since_ms = WRITTEN_MS, .newer = 1 }, LIFECYCLE_KEEP, 0 },
        { RULE("Enabled", ALL "<NoncurrentVersionExpiration><NoncurrentDays>3</NoncurrentDays><NewerNoncurrentVersions>2"
                              "</NewerNoncurrentVersions></NoncurrentVersionExpiration>"),
          { .since_ms = WRITTEN_MS, .newer = 2 }, LIFECYCLE_DROP, GOES_MS },
#undef CURRENT
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct arena arena;
        arena_init(&arena, 1u << 20);
        struct lifecycle_rules rules = rules_of(&arena, rows[i].rule);
        struct lifecycle_end end = lifecycle_of_version(&rules, &rows[i].version, DAY);
        if (end.act != rows[i].act || end.due_ms != rows[i].due_ms) {
            fail_msg("row %zu: act %d at %llu", i, (int)end.act, (unsigned long long)end.due_ms);
        }
        arena_done(&arena);
    }
}

static void uploads(void **state)
{
    (void)state;
    struct arena arena;
    uint64_t due;
    arena_init(&arena, 1u << 20);
    struct lifecycle_rules rules = rules_of(&arena,
        "<Rule><ID>a</ID><Status>Enabled</Status><Filter><Prefix>a/</Prefix></Filter><AbortIncompleteMultipartUpload>"
        "<DaysAfterInitiation>3</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>"
        "<Rule><ID>b</ID><Status>Enabled</Status><Filter/><AbortIncompleteMultipartUpload>"
        "<DaysAfterInitiation>9</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>");
    assert_true(slice_equal_str(lifecycle_of_upload(&rules, slice_str("a/k"), WRITTEN_MS, DAY, &due)->id, "a"));
    assert_int_equal(due, GOES_MS);
    assert_true(slice_equal_str(lifecycle_of_upload(&rules, slice_str("k"), WRITTEN_MS, DAY, &due)->id, "b"));
    assert_int_equal(due, GOES_MS + 6 * DAY);
    arena_done(&arena);
}

/* ---- against a second evaluator ---- */

static uint64_t chance = 20261224;

static unsigned below(unsigned n)
{
    uint64_t z = (chance += UINT64_C(0x9e3779b97f4a7c15));
    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (unsigned)((z ^ (z >> 31)) % n);
}

struct drawn_rule { /* 0: not said */
    bool enabled;
    unsigned prefix, larger, smaller, tag;
    unsigned days, date, markers, noncurrent, newer;
    unsigned to, to_days; /* a transition: the place of its class, and when */
    bool of_older;
};
static const char *const classes[] = { "", "INTELLIGENT_TIERING", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE" }; /* each colder */
static const char *const prefixes[] = { "", "a", "a/", "b" };

static void rule_draw(struct drawn_rule *rule)
{
    *rule = (struct drawn_rule){ .enabled = below(5) > 0, .prefix = below(4), .larger = below(3) == 0 ? 1 + below(5) : 0 };
    rule->smaller = below(3) == 0 ? rule->larger + 2 + below(5) : 0;
    rule->tag = below(3) == 0 ? 1 + below(2) : 0;
    bool is_plain = rule->larger + rule->smaller + rule->tag == 0;
    unsigned kind = below(4);
    rule->days = kind == 0 ? 1 + below(5) : 0;
    rule->date = kind == 1 ? 1 + below(10) : 0;
    rule->markers = kind == 2 && is_plain ? 1 : 0; /* such a filter and markers exclude each other */
    if (rule->days + rule->date + rule->markers == 0 || below(4) == 0) {
        rule->noncurrent = 1 + below(5);
        rule->newer = below(3);
    }
    rule->to = rule->date == 0 ? below(5) : 0; /* days and dates exclude each other */
    rule->to_days = below(rule->days > 0 ? rule->days : 5);
    rule->of_older = below(2) == 0;
}

static void say(struct enc *out, const char *text)
{
    enc_raw(out, text, strlen(text));
}

/* before, the number, after */
static void say_number(struct enc *out, const char *before, unsigned value, const char *after)
{
    char text[12];
    (void)snprintf(text, sizeof(text), "%02u", value); /* fits */
    say(out, before);
    say(out, text);
    say(out, after);
}

static void filter_write(struct enc *out, const struct drawn_rule *rule)
{
    say(out, "<Filter><And><Prefix>");
    say(out, prefixes[rule->prefix]);
    say(out, "</Prefix>");
    if (rule->larger > 0) {
        say_number(out, "<ObjectSizeGreaterThan>", rule->larger, "</ObjectSizeGreaterThan>");
    }
    if (rule->smaller > 0) {
        say_number(out, "<ObjectSizeLessThan>", rule->smaller, "</ObjectSizeLessThan>");
    }
    if (rule->tag > 0) {
        say_number(out, "<Tag><Key>t</Key><Value>", rule->tag, "</Value></Tag>");
    }
    say(out, "</And></Filter>");
}

static void rule_write(struct enc *out, const struct drawn_rule *rule, unsigned number)
{
    say_number(out, "<Rule><ID>rule-", number, "</ID><Status>");
    say(out, rule->enabled ? "Enabled</Status>" : "Disabled</Status>");
    filter_write(out, rule);
    if (rule->days > 0) {
        say_number(out, "<Expiration><Days>", rule->days, "</Days></Expiration>");
    } else if (rule->date > 0) {
        say_number(out, "<Expiration><Date>1970-01-", rule->date + 1, "T00:00:00Z</Date></Expiration>");
    } else if (rule->markers > 0) {
        say(out, "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>");
    }
    if (rule->noncurrent > 0) {
        say_number(out, "<NoncurrentVersionExpiration><NoncurrentDays>", rule->noncurrent, "</NoncurrentDays>");
        if (rule->newer > 0) {
            say_number(out, "<NewerNoncurrentVersions>", rule->newer, "</NewerNoncurrentVersions>");
        }
        say(out, "</NoncurrentVersionExpiration>");
    }
    if (rule->to > 0) {
        const char *older = rule->of_older ? "NoncurrentVersion" : "", *days = rule->of_older ? "NoncurrentDays" : "Days";
        enc_format(out, "<%sTransition><%s>%u</%s><StorageClass>%s</StorageClass></%sTransition>", older, days, rule->to_days, days,
                   classes[rule->to], older);
    }
    say(out, "</Rule>");
}

struct drawn_version {
    const char *key;
    unsigned size, tag, newer, class;
    bool current, marker, alone;
    uint64_t since_ms;
};

static bool rule_is_about(const struct drawn_rule *rule, const struct drawn_version *version)
{
    if (!rule->enabled || strncmp(version->key, prefixes[rule->prefix], strlen(prefixes[rule->prefix])) != 0) {
        return false;
    }
    if (version->marker) {
        return rule->larger + rule->smaller + rule->tag == 0;
    }
    return (rule->larger == 0 || version->size > rule->larger) && (rule->smaller == 0 || version->size < rule->smaller) &&
           (rule->tag == 0 || version->tag == rule->tag);
}

/* Is the version to be gone at this moment, by this rule? */
static bool is_over(const struct drawn_rule *rule, const struct drawn_version *version, uint64_t now_ms)
{
    uint64_t age_ms = now_ms - version->since_ms;
    if (!version->current) {
        return rule->noncurrent > 0 && age_ms >= rule->noncurrent * DAY && version->newer >= rule->newer;
    }
    if (version->marker && !version->alone) {
        return false;
    }
    return (rule->days > 0 && age_ms >= rule->days * DAY) || (rule->date > 0 && now_ms >= rule->date * DAY) ||
           (rule->markers > 0 && version->marker);
}

/* The first midnight at which some rule has the version gone; 0: none in these days. */
static uint64_t midnight_of(const struct drawn_rule *rules, unsigned count, const struct drawn_version *version)
{
    for (uint64_t now_ms = (version->since_ms + DAY - 1) / DAY * DAY; now_ms < 30 * DAY; now_ms += DAY) {
        for (unsigned i = 0; i < count; i++) {
            if (rule_is_about(&rules[i], version) && is_over(&rules[i], version, now_ms)) {
                return now_ms;
            }
        }
    }
    return 0;
}

/* The class that the version has after the pass of this midnight. */
static unsigned class_at(const struct drawn_rule *rules, unsigned count, const struct drawn_version *version, uint64_t now_ms)
{
    unsigned class = version->class;
    for (const struct drawn_rule *rule = rules; rule < rules + count && !version->marker; rule++) {
        bool is_large = rule->larger + rule->smaller > 0 || version->size >= 128 * 1024;
        if (rule_is_about(rule, version) && is_large && rule->of_older != version->current && rule->to > class &&
            now_ms - version->since_ms >= rule->to_days * DAY) {
            class = rule->to;
        }
    }
    return class;
}

static void version_draw(struct drawn_version *to)
{
    static const char *const keys[] = { "a", "a/b", "b", "c" };
    *to = (struct drawn_version){ .key = keys[below(4)], .tag = below(3), .current = below(2) == 0, .marker = below(4) == 0,
                                  .alone = below(2) == 0, .since_ms = 1 + below(10) * DAY / 2 + below(3) };
    to->size = to->marker ? 0 : below(12) + below(2) * (128 * 1024 - 6);
    to->class = below(5);
    to->tag = to->marker ? 0 : to->tag;
    to->newer = to->current ? 0 : below(4);
    to->alone = to->current && to->alone;
}

static void version_check(const struct lifecycle_rules *rules, const struct drawn_rule *drawn, unsigned count)
{
    struct drawn_version version;
    char value[12];
    version_draw(&version);
    (void)snprintf(value, sizeof(value), "%02u", version.tag);
    const struct s3_tag tags[] = { { slice_str("other"), slice_str("1") }, { slice_str("t"), slice_str(value) } };
    const struct lifecycle_version asked = {
        .key = slice_str(version.key), .size = version.size, .since_ms = version.since_ms, .is_current = version.current,
        .is_marker = version.marker, .is_alone = version.alone, .newer = version.newer, .tags = tags, .tag_count = version.tag > 0 ? 2 : 0,
        .storage_class = slice_str(classes[version.class]),
    };
    struct lifecycle_end end = lifecycle_of_version(rules, &asked, DAY);
    uint64_t wanted = midnight_of(drawn, count, &version);
    uint64_t got = end.act == LIFECYCLE_KEEP ? 0 : (end.due_ms < version.since_ms ? version.since_ms : end.due_ms);
    if (wanted != (got + DAY - 1) / DAY * DAY) { /* a lone marker, and what is written after a date, goes at the next pass */
        fail_msg("key %s, size %u, tag %u, current %d, marker %d, alone %d, newer %u, since %llu: %llu, not %llu", version.key, version.size,
                 version.tag, version.current, version.marker, version.alone, version.newer, (unsigned long long)version.since_ms,
                 (unsigned long long)got, (unsigned long long)wanted);
    }
    uint64_t now_ms = (version.since_ms / DAY + 1 + below(6)) * DAY;
    struct lifecycle_end due = lifecycle_due(rules, &asked, now_ms, DAY);
    unsigned class = class_at(drawn, count, &version, now_ms);
    bool goes = wanted != 0 && wanted <= now_ms;
    assert_int_equal(due.act, goes ? end.act : class != version.class ? LIFECYCLE_MOVE : LIFECYCLE_KEEP);
    assert_true(due.act != LIFECYCLE_MOVE || slice_equal_str(due.storage_class, classes[class]));
}

static void as_from_midnight_to_midnight(void **state)
{
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct drawn_rule drawn[RULES_MAX];
        struct enc out = ENC_INIT;
        struct arena arena;
        unsigned count = 1 + below(RULES_MAX);
        arena_init(&arena, 1u << 20);
        for (unsigned i = 0; i < count; i++) {
            rule_draw(&drawn[i]);
            rule_write(&out, &drawn[i], i);
        }
        enc_u8(&out, 0);
        struct lifecycle_rules rules = rules_of(&arena, (const char *)out.data);
        for (unsigned i = 0; i < VERSIONS; i++) {
            version_check(&rules, drawn, count);
        }
        enc_free(&out);
        arena_done(&arena);
    }
}

static const char *const class_names[] = { "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE", "COLD", "COLDER" };
#define CLASS_COUNT 5

static void classes_draw(struct storage_classes *ret)
{
    ret->count = 0;
    for (unsigned i = 0; i < CLASS_COUNT; i++) {
        const struct storage_tier tier = {
            .id = i + 1, .remote = "far", .bucket = "tier", .prefix = { (char)('a' + i) }, .is_archival = below(2) == 0
        };
        if (below(3) > 0) {
            assert_int_equal(storage_classes_set_tier(ret, slice_str(class_names[i]), &tier), ERRC_OK);
        }
    }
}

/* A version ends up as deep as the deepest transition that is due, and a second pass on the same day leaves it there. */
static void transitions_only_go_deeper_and_settle(void **state)
{
    (void)state;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct storage_classes own;
        struct lifecycle_transition transitions[RULES_MAX];
        struct lifecycle_rule rule = { .smaller_than = UINT64_MAX, .transitions = transitions, .transition_count = RULES_MAX };
        const struct lifecycle_rules rules = { .rules = &rule, .count = 1, .moves = true, .classes = &own };
        struct lifecycle_version version = { .is_current = true,
                                             .size = LIFECYCLE_MOVE_BYTES_MIN,
                                             .storage_class = slice_str(class_names[below(CLASS_COUNT)]) };
        classes_draw(&own);
        version.depth = below(2) == 0 ? LIFECYCLE_LOCAL : lifecycle_depth_of(&own, version.storage_class);
        enum lifecycle_depth deepest = version.depth;
        for (unsigned i = 0; i < RULES_MAX; i++) {
            transitions[i] = (struct lifecycle_transition){ .days = below(6), .storage_class = slice_str(class_names[below(CLASS_COUNT)]) };
            const enum lifecycle_depth depth = lifecycle_depth_of(&own, transitions[i].storage_class);
            deepest = transitions[i].days <= 2 && depth > deepest ? depth : deepest;
        }
        const struct lifecycle_end end = lifecycle_due(&rules, &version, 2 * DAY, DAY);
        if (end.act == LIFECYCLE_MOVE) {
            version.storage_class = end.storage_class;
            version.depth = lifecycle_depth_of(&own, end.storage_class);
        }
        assert_int_equal(version.depth, deepest);
        assert_int_equal(lifecycle_due(&rules, &version, 2 * DAY, DAY).act, LIFECYCLE_KEEP);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_time_of_each_action),
        cmocka_unit_test(uploads),
        cmocka_unit_test(transitions_only_go_deeper_and_settle),
        cmocka_unit_test(as_from_midnight_to_midnight),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
