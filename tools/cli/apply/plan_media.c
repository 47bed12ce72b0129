/* The media of the file's disks and classes. What the file does not mention stays as it is. */
#include "common/base/medium.h"
#include "tools/cli/apply/apply_parts.h"
#include "tools/cli/apply/node_steps.h"

const char *apply_medium_shown(const json_t *shown)
{
    const char *medium = apply_text(shown, "medium");
    return medium != NULL ? medium : "any";
}

const char *apply_class_medium(const struct apply_plan *plan, const char *name)
{
    const char *wanted = apply_text(json_object_get(plan->apply->file.root, "class_media"), name);
    return wanted != NULL ? wanted : apply_medium_shown(json_object_get(plan->classes, name));
}

static void machine_plan(struct apply_plan *plan, const char *name, const json_t *machine, const char *medium)
{
    const json_t *paths = json_object_get(machine, "disks");
    json_auto_t *disks = json_array();
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        const char *own = apply_text(json_object_get(machine, "disk_media"), path);
        if (apply_same(own != NULL ? own : apply_text(machine, "medium"), medium) &&
            !apply_same(apply_text(node_disk_find(plan->disks, name, path), "medium"), medium)) {
            (void)json_array_append_new(disks, json_sprintf("%s:%s", name, path));
        }
    }
    if (json_array_size(disks) > 0) {
        apply_plan_about(plan, "storage-node", name);
        apply_plan_add(plan, APPLY_CHANGE, apply_post_step,
                       apply_post_data("disks/medium", json_pack("{s:s,s:O}", "medium", medium, "disks", disks)),
                       "the medium %s for %zu of its disks", medium, json_array_size(disks));
    }
}

enum errc apply_media_plan(struct apply_plan *plan, struct error *e)
{
    const struct apply_file *file = &plan->apply->file;
    const json_t *of_classes = json_object_get(file->root, "class_media");
    const char *name;
    json_t *machine;
    if (of_classes != NULL && !plan->apply->is_new && json_object_get(plan->status, "media") == NULL) {
        return apply_file_fail(file, of_classes, e, "the server runs a release without media: finish the upgrade");
    }
    json_object_foreach(json_object_get(file->root, "nodes"), name, machine)
    {
        for (uint8_t medium = MEDIUM_HDD; medium < (uint8_t)MEDIUM_COUNT; medium++) {
            machine_plan(plan, name, machine, medium_name(medium));
        }
    }
    return ERRC_OK;
}
