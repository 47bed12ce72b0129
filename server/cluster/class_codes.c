#include "server/cluster/class_codes.h"

#include "server/server.h"

#define BUCKETS_PAGE 1000

enum errc class_list_get(struct server *server, struct storage_classes *ret, struct error *e)
{
    META_CALL(call);
    *ret = (struct storage_classes){ .count = 0 };
    enum errc rc = meta_call_setting(&server->context, &call, STORAGE_CLASSES_SETTING, e);
    if (rc == ERRC_OK && call.op.setting.outcome == META_OK) {
        rc = storage_classes_decode(call.op.setting.value, ret);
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
