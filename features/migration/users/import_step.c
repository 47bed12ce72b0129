#include "features/migration/users/import_step.h"

void import_step_init(struct import_step *step, const struct import_options *options, struct identity_set *set, uint64_t now_ms)
{
    *step = (struct import_step){ .options = options, .set = set, .now_ms = now_ms, .items = json_array(), .kept_texts = json_array() };
}

void import_step_done(struct import_step *step)
{
    json_decref(step->items);
    json_decref(step->kept_texts);
}

struct slice import_step_keep(struct import_step *step, struct slice text)
{
    json_t *copy = json_stringn_nocheck(text.len > 0 ? (const char *)text.data : "", text.len);
    (void)json_array_append_new(step->kept_texts, copy);
    return slice_of(json_string_value(copy), text.len);
}

static const char *action_name(enum errc outcome)
{
    if (outcome == ERRC_OK) {
        return "create";
    }
    if (outcome == ERRC_EXISTS) {
        return "exists";
    }
    return outcome == ERRC_CANCELED ? "ignore" : "skip";
}

/* A long message may have been cut off inside a character. */
static json_t *reason_json(const char *text)
{
    json_t *json = NULL;
    for (size_t len = strlen(text); json == NULL && len > 0; len--) {
        json = json_stringn(text, len);
    }
    return json;
}

json_t *import_step_report(struct import_step *step, const char *kind, const char *name, enum errc outcome, const struct error *reason)
{
    json_t *details = json_array();
    if (reason->code != ERRC_OK) {
        (void)json_array_append_new(details, reason_json(reason->text));
    }
    (void)json_array_append_new(
        step->items, json_pack("{s:s,s:s,s:s,s:o}", "kind", kind, "name", name, "action", action_name(outcome), "details", details));
    return details;
}

void import_details_list(json_t *details, const char *label, const struct slice *names, uint32_t count)
{
    if (count == 0) {
        return;
    }
    struct enc text = ENC_INIT;
    enc_format(&text, "%s", label);
    for (uint32_t i = 0; i < count; i++) {
        enc_format(&text, "%s %.*s", i == 0 ? ":" : ",", (int)names[i].len, (const char *)names[i].data);
    }
    (void)json_array_append_new(details, json_stringn((const char *)text.data, text.len));
    enc_free(&text);
}

void import_details_rights(json_t *details, const struct identity *holder)
{
    import_details_list(details, "policies", holder->attached, holder->attached_count);
    import_details_list(details, "groups", holder->groups, holder->group_count);
    if (holder->disabled) {
        (void)json_array_append_new(details, json_string("disabled"));
    }
}

enum errc import_name_check(const struct import_step *step, enum iam_file file, enum identity_kind kind, const char *name, struct error *e)
{
    if (!identity_name_valid(kind, slice_str(name))) {
        return error_set(e, ERRC_INVALID, "a %s name must have 1 to %d characters from A-Z, a-z, 0-9 and _+=,.@-", identity_kind_text(kind),
                         kind == IDENTITY_USER ? USER_NAME_BYTES_MAX : IDENTITY_NAME_BYTES_MAX);
    }
    const char *first = iam_archive_spelling(step->options->archive, file, name);
    if (strcmp(first, name) != 0) {
        return error_set(e, ERRC_INVALID, "the archive also has '%s', and names must differ in more than case", first);
    }
    return ERRC_OK;
}

enum errc import_status_read(const json_t *entry, bool *ret_disabled, struct error *e)
{
    const char *status = iam_archive_text(entry, "status");
    *ret_disabled = strcmp(status, "disabled") == 0 || strcmp(status, "off") == 0;
    if (!*ret_disabled && strcmp(status, "enabled") != 0 && strcmp(status, "on") != 0) {
        return error_set(e, ERRC_INVALID, "its status is neither enabled nor disabled");
    }
    return ERRC_OK;
}
