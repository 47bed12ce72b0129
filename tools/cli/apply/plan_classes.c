/* Storage classes of the file. */
#include "tools/cli/admin_format.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/tier_options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The file's settings as the admin API shows them. The caller owns the result. */
static json_t *tier_settings(const json_t *wanted)
{
    const char *prefix = apply_text(wanted, "prefix"), *delay = apply_text(wanted, "keep_deleted");
    const char *price = apply_text(wanted, "cost_per_gib_month");
    json_t *settings = json_deep_copy(wanted);
    if (prefix != NULL && prefix[0] != '\0' && prefix[strlen(prefix) - 1] != '/') {
        (void)json_object_set_new(settings, "prefix", json_sprintf("%s/", prefix));
    }
    if (delay != NULL) {
        (void)json_object_del(settings, "keep_deleted");
        (void)json_object_set_new(settings, "keep_deleted_seconds", tier_options_delay(delay));
    }
    if (price != NULL) {
        (void)json_object_set_new(settings, "cost_per_gib_month", tier_options_price(price));
    }
    return settings;
}

static enum errc tier_step(struct apply *apply, const json_t *body, struct error *e)
{
    json_t *answer = NULL;
    const enum errc rc = apply_post(apply, "classes/remote", json_deep_copy(body), &answer, e);
    const json_t *warnings = json_object_get(answer, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        (void)fprintf(stderr, "cairn: warning for %s: %s\n", apply_text(body, "name"), json_string_value(json_array_get(warnings, i)));
    }
    json_decref(answer);
    return rc;
}

static void tier_plan(struct apply_plan *plan, const char *name, const json_t *wanted)
{
    const json_t *there = json_object_get(plan->classes, name);
    json_t *settings = tier_settings(wanted), *body = json_pack("{s:s}", "name", name), *value;
    struct enc words = ENC_INIT;
    const char *member;
    json_object_foreach(settings, member, value)
    {
        if (!json_equal(value, json_object_get(there, member))) {
            char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_REAL_PRECISION(12));
            enc_format(&words, "%s%s %s", words.len > 0 ? ", " : "", member, text);
            free(text);
            (void)json_object_set(body, member, value);
        }
    }
    if (words.len > 0) {
        apply_plan_about(plan, "class", name);
        apply_plan_add(plan, there == NULL ? APPLY_ADD : APPLY_CHANGE, tier_step, json_incref(body), "%.*s", (int)words.len,
                       (const char *)words.data);
    }
    enc_free(&words);
    json_decref(body);
    json_decref(settings);
}

static void local_plan(struct apply_plan *plan, const char *name, const char *code)
{
    char before[FORMAT_AMOUNT_BYTES], after[FORMAT_AMOUNT_BYTES];
    const json_t *there = json_object_get(plan->classes, name);
    const char *medium = apply_class_medium(plan, name);
    const bool exists = apply_text(there, "erasure") != NULL;
    json_auto_t *body = json_pack("{s:s,s:s,s:s?}", "name", name, "erasure", code, "medium", apply_same(medium, "any") ? NULL : medium);
    if (strcmp(format_scheme(there, before), format_scheme(body, after)) != 0) {
        apply_plan_about(plan, "class", name);
        apply_plan_add(plan, exists ? APPLY_CHANGE : APPLY_ADD, apply_post_step, apply_post_data("classes", json_incref(body)), "%s%s%s",
                       exists ? before : "", exists ? " -> " : "", after);
    }
}

const char *apply_class_scheme(const struct apply_plan *plan, const char *name)
{
    const json_t *root = plan->apply->file.root;
    const char *wanted = apply_same(name, "STANDARD") ? apply_text(root, "erasure") : apply_text(json_object_get(root, "classes"), name);
    return wanted != NULL ? wanted : apply_text(json_object_get(plan->classes, name), "erasure");
}

static void standard_plan(struct apply_plan *plan)
{
    const char *scheme = apply_class_scheme(plan, "STANDARD");
    if (!plan->apply->is_new && !apply_same(scheme, apply_text(json_object_get(plan->classes, "STANDARD"), "erasure"))) {
        local_plan(plan, "STANDARD", scheme);
        return;
    }
    const char *before = apply_medium_shown(json_object_get(plan->classes, "STANDARD")), *after = apply_class_medium(plan, "STANDARD");
    if (strcmp(before, after) != 0) {
        apply_plan_about(plan, "class", "STANDARD");
        apply_plan_add(plan, APPLY_CHANGE, apply_post_step,
                       apply_post_data("classes", json_pack("{s:s,s:s}", "name", "STANDARD", "medium", after)), "medium %s -> %s", before,
                       after);
    }
}

enum errc apply_classes_plan(struct apply_plan *plan, struct error *e)
{
    const char *name;
    json_t *code, *tier;
    enum errc rc = apply_ask_table(plan->apply, "classes", "name", &plan->classes, e);
    json_object_foreach(json_object_get(plan->apply->file.root, "classes"), name, code) {
        local_plan(plan, name, json_string_value(code));
    }
    standard_plan(plan);
    json_object_foreach(json_object_get(plan->apply->file.root, "remote_classes"), name, tier)
    {
        tier_plan(plan, name, tier);
    }
    return rc;
}
