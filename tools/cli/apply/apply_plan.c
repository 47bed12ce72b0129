#include "tools/cli/apply/apply_plan.h"

#include "common/base/mem.h"
#include "tools/cli/admin_format.h"
#include "tools/cli/admin_pages.h"

#include <stdarg.h>
#include <stdlib.h>

static const char *const action_words[] = { "add", "change", "remove" };

void apply_plan_init(struct apply_plan *plan, struct apply *apply)
{
    *plan = (struct apply_plan){ .apply = apply, .notes = json_array() };
}

void apply_plan_done(struct apply_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        mem_free(plan->steps[i].name);
        mem_free(plan->steps[i].what);
        json_decref(plan->steps[i].data);
    }
    mem_free(plan->steps);
    json_decref(plan->notes);
    json_decref(plan->users);
    json_decref(plan->classes);
    json_decref(plan->status);
    json_decref(plan->nodes);
    json_decref(plan->disks);
}

void apply_plan_about(struct apply_plan *plan, const char *kind, const char *name)
{
    plan->kind = kind;
    plan->name = name;
}

void apply_plan_add(struct apply_plan *plan, enum apply_action action, apply_step_fn run, json_t *data, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *what = json_vsprintf(format, arguments);
    va_end(arguments);
    plan->steps = mem_realloc(plan->steps, (plan->count + 1) * sizeof(plan->steps[0]));
    plan->steps[plan->count++] = (struct apply_step){
        action, plan->kind, mem_strdup(plan->name), mem_strdup(what != NULL ? json_string_value(what) : "?"), run, data, APPLY_IN_TURN,
    };
    json_decref(what);
}

void apply_plan_note(struct apply_plan *plan, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)json_array_append_new(plan->notes, json_vsprintf(format, arguments));
    va_end(arguments);
}

void apply_plan_rank(struct apply_plan *plan, enum apply_rank rank)
{
    plan->steps[plan->count - 1].rank = rank;
}

void apply_plan_sort(struct apply_plan *plan, size_t first)
{
    for (size_t i = first + 1; i < plan->count; i++) {
        const struct apply_step step = plan->steps[i];
        size_t at = i;
        for (; at > first && plan->steps[at - 1].rank > step.rank; at--) {
            plan->steps[at] = plan->steps[at - 1];
        }
        plan->steps[at] = step;
    }
}

void apply_step_print(const struct apply_step *step)
{
    (void)printf("%c %s %s%s", "+~-"[step->action], step -> kind, step -> name, step -> what[0] != '\0' ? ": " : "");
    /* The line breaks are ours: a user's tags and policies are quoted as JSON. */
    for (const char *line = step->what; line != NULL;) {
        const char *end = strchrnul(line, '\n');
        format_key(line, (size_t)(end - line));
        (void)putchar('\n');
        line = *end != '\0' ? end + 1 : NULL;
    }
}

json_t *apply_plan_json(const struct apply_plan *plan, size_t first)
{
    json_t *changes = json_array();
    for (size_t i = first; i < plan->count; i++) {
        const struct apply_step *step = &plan->steps[i];
        (void)json_array_append_new(changes, json_pack("{s:s,s:s,s:s,s:s}", "action", action_words[step->action], "kind", step->kind,
                                                       "name", step->name, "what", step->what));
    }
    return changes;
}

enum errc apply_ask(const struct apply *apply, const char *path, const char *name, json_t **ret_json, struct error *e)
{
    char *escaped = admin_escape(name != NULL ? name : "");
    char *target = mem_format("/admin/v1/%s%s%s", path, name != NULL ? "?name=" : "", escaped);
    *ret_json = NULL;
    enum errc rc = apply->is_new ? ERRC_OK : admin_pages_join(&apply->admin, target, ret_json, e);
    mem_free(target);
    mem_free(escaped);
    return rc;
}

enum errc apply_ask_table(const struct apply *apply, const char *path, const char *key, json_t **ret_table, struct error *e)
{
    json_t *answer = NULL, *entry;
    size_t index;
    enum errc rc = apply_ask(apply, path, NULL, &answer, e);
    *ret_table = json_object();
    json_array_foreach(json_object_get(answer, path), index, entry) {
        (void)json_object_set(*ret_table, apply_text(entry, key), entry); /* one without a name is left out */
    }
    json_decref(answer);
    return rc;
}

enum errc apply_post(const struct apply *apply, const char *path, json_t *body, json_t **ret_json, struct error *e)
{
    char *target = mem_format("/admin/v1/%s", path);
    char *text = json_dumps(body, JSON_COMPACT);
    json_t *answer = NULL;
    enum errc rc = admin_request(&apply->admin, "POST", target, text, &answer, e);
    if (ret_json != NULL) {
        *ret_json = json_incref(answer);
    }
    json_decref(answer);
    json_decref(body);
    free(text);
    mem_free(target);
    return rc;
}

enum errc apply_post_step(struct apply *apply, const json_t *data, struct error *e)
{
    return apply_post(apply, apply_text(data, "path"), json_incref(json_object_get(data, "body")), NULL, e);
}

json_t *apply_post_data(const char *path, json_t *body)
{
    return json_pack("{s:s,s:o}", "path", path, "body", body);
}
