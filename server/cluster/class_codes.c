#include "server/cluster/class_codes.h"

#include "features/service/default_scheme.h"
#include "server/server.h"

#define BUCKETS_PAGE 1000

enum errc class_list_of(const struct meta_setting_reply *setting, struct storage_classes *ret)
{
    *ret = (struct storage_classes){ .count = 0 };
    return setting->outcome == META_OK ? storage_classes_decode(setting->value, ret) : ERRC_OK;
}

enum errc class_list_get(struct server *server, struct storage_classes *ret, struct error *e)
{
    META_CALL(call);
    *ret = (struct storage_classes){ .count = 0 };
    enum errc rc = meta_call_setting(&server->context, &call, STORAGE_CLASSES_SETTING, e);
    if (rc == ERRC_OK) {
        rc = class_list_of(&call.op.setting, ret);
        rc = rc != ERRC_OK ? error_set(e, rc, "the list of storage classes cannot be read: %s", errc_text(rc)) : rc;
    }
    return rc;
}

enum errc class_codes_walk(struct server *server, void (*add)(void *data, struct layout_class code), void *data, struct error *e)
{
    struct storage_classes list;
    enum errc rc = class_list_get(server, &list, e);
    for (unsigned i = 0; rc == ERRC_OK && i < list.count; i++) {
        if (!storage_class_is_remote(&list.classes[i])) {
            add(data, (struct layout_class){ list.classes[i].k, list.classes[i].m, list.classes[i].medium });
        }
    }
    META_PAGES(pages, .type = META_QRY_BUCKETS, .from = META_BUCKETS_BY_CLASS, .limit = BUCKETS_PAGE);
    const struct meta_buckets_reply *page = &pages.call.op.buckets;
    pages.status = rc;
    while (meta_pages_next(&server->context, &pages, e)) {
        for (uint32_t i = 0; i < page->count; i++) {
            add(data, (struct layout_class){ page->buckets[i].class_k, page->buckets[i].class_m, page->buckets[i].class_medium });
        }
    }
    return pages.status;
}

bool code_set_add(struct code_set *set, struct layout_class code)
{
    for (unsigned i = 0; i < set->count; i++) {
        if (set->at[i].k == code.k && set->at[i].m == code.m && set->at[i].medium == code.medium) {
            return false;
        }
    }
    set->at[set->count++] = code;
    return true;
}

enum errc class_code_standard(struct server *server, struct layout_class *ret, struct error *e)
{
    struct storage_classes list;
    struct scheme scheme = default_scheme_last_seen(&server->context);
    enum errc rc = class_list_get(server, &list, e);
    if (rc == ERRC_OK && !server->options.has_erasure) { /* a start stores the option only after it has planned groups for it */
        rc = default_scheme_read(&server->context, &scheme, e);
    }
    *ret = (struct layout_class){ scheme.k, scheme.m, list.standard_medium };
    return rc;
}

static void on_code(void *set, struct layout_class code)
{
    (void)code_set_add(set, code);
}

enum errc class_codes_in_use(struct server *server, struct code_set *ret, struct error *e)
{
    ret->count = 1;
    const enum errc rc = class_code_standard(server, &ret->at[0], e);
    return rc == ERRC_OK ? class_codes_walk(server, on_code, ret, e) : rc;
}
