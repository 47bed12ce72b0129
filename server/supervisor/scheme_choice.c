#include "server/supervisor/scheme_choice.h"

#include "common/base/mem.h"
#include "common/io/log.h"
#include "server/supervisor/leader_calls.h"
#include "server/supervisor/machine_dirs.h"

#define MINIO_WIDTH_MAX 16
#define FINAL_FROM      3 /* machines; a wider scheme for more would keep the cluster from shrinking again */

static json_t *scheme_text(struct scheme scheme)
{
    return json_sprintf("%u+%u", scheme.k, scheme.m);
}

static bool has_wish(const struct server_options *options)
{
    return options->has_erasure || options->minio.has_parity;
}

json_t *scheme_choice_wish(const struct server_options *options)
{
    if (options->has_erasure) {
        return scheme_text((struct scheme){ options->erasure_k, options->erasure_m });
    }
    return options->minio.has_parity ? json_sprintf("EC:%u", options->minio.parity) : json_string("the default");
}

enum errc scheme_choice_make(const struct server_options *options, const json_t *layout, struct scheme *ret, struct error *e)
{
    const unsigned disks = machine_scheme_disk_count(layout), width = disks < MINIO_WIDTH_MAX ? disks : MINIO_WIDTH_MAX;
    if (options->has_erasure) {
        *ret = (struct scheme){ options->erasure_k, options->erasure_m };
    } else if (options->minio.has_parity) {
        *ret = (struct scheme){ (uint8_t)(width > options->minio.parity ? width - options->minio.parity : 1), options->minio.parity };
    } else {
        *ret = machine_scheme_default(layout);
    }
    if ((unsigned)ret->k + ret->m > disks) {
        return error_set(e, ERRC_INVALID, "the erasure scheme %u+%u needs %u disks, and the machines have %u: add disks, or change %s",
                         ret->k, ret->m, ret->k + ret->m, disks, options->has_erasure ? "--erasure" : "MINIO_STORAGE_CLASS_STANDARD");
    }
    return ERRC_OK;
}

void scheme_choice_note(struct supervisor *supervisor, const json_t *layout)
{
    const bool is_final = has_wish(supervisor->options) || json_array_size(layout) >= FINAL_FROM;
    (void)machine_record_set(supervisor, "interim_scheme",
                             is_final ? NULL
                                      : json_pack("{s:o,s:i}", "erasure", scheme_text(machine_scheme_default(layout)), "machines",
                                                  (int)json_array_size(layout)));
}

static bool scheme_applies(struct supervisor *supervisor, const json_t *layout)
{
    struct scheme scheme;
    struct error e = ERROR_INIT;
    if (scheme_choice_make(supervisor->options, layout, &scheme, &e) != ERRC_OK) {
        if (supervisor_is_news(supervisor, e.text)) {
            LOG_WARN(log_event("cluster_not_changed"), log_text("change", "erasure scheme"), log_error_of(&e));
        }
        return false;
    }
    json_auto_t *text = scheme_text(scheme);
    char *what = mem_format("new buckets use %s", json_string_value(text));
    const bool applies =
        member_is(supervisor->view, "erasure", json_string_value(text)) ||
        leader_change(supervisor, json_pack("{s:s,s:O}", "op", "set-scheme", "erasure", text), what, supervisor->self->name);
    mem_free(what);
    return applies;
}

void scheme_choice_follow(struct supervisor *supervisor)
{
    json_auto_t *layout = machine_layout(supervisor->view);
    json_auto_t *wish = scheme_choice_wish(supervisor->options);
    const json_t *interim = json_object_get(supervisor->record, "interim_scheme");
    if (member_flag(supervisor->view, "planning") || json_array_size(layout) == 0) {
        return; /* disks are still joining */
    }
    if (!member_is(supervisor->record, "wish", json_string_value(wish))) {
        if (!has_wish(supervisor->options) || scheme_applies(supervisor, layout)) {
            (void)machine_record_set(supervisor, "wish", json_incref(wish));
        }
    } else if (interim != NULL && !member_is(supervisor->view, "erasure", member_text(interim, "erasure"))) {
        (void)machine_record_set(supervisor, "interim_scheme", NULL); /* the operator has chosen one */
    } else if (interim != NULL && (long long)json_array_size(layout) > member_number(interim, "machines") &&
               scheme_applies(supervisor, layout)) {
        scheme_choice_note(supervisor, layout);
    }
}
