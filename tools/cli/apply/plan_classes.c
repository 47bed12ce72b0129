/* Storage classes of the file. */
#include "tools/cli/apply/apply_parts.h"

#include <string.h>

enum errc apply_classes_plan(struct apply_plan *plan, struct error *e)
{
    const char *name;
    json_t *code;
    enum errc rc = apply_ask_table(plan->apply, "classes", "name", &plan->classes, e);
    json_object_foreach(json_object_get(plan->apply->file.root, "classes"), name, code) {
        const char *there = apply_text(json_object_get(plan->classes, name), "erasure"), *wanted = json_string_value(code);
        if (there == NULL || strcmp(there, wanted) != 0) {
            apply_plan_about(plan, "class", name);
            apply_plan_add(plan, there == NULL ? APPLY_ADD : APPLY_CHANGE, apply_post_step,
                           apply_post_data("classes", json_pack("{s:s,s:s}", "name", name, "erasure", wanted)), "%s%s%s",
                           there != NULL ? there : "", there != NULL ? " -> " : "", wanted);
        }
    }
    return rc;
}
