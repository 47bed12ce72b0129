#include "server/cluster/disks/disk_reports.h"

#include "common/base/mem.h"

struct disk_report_text {
    struct disk_report_text *next;
    struct enc encoded;
};

enum errc disk_reports_add(struct disk_reports *reports, struct slice encoded)
{
    struct disk_report_text *text = mem_zalloc(sizeof(*text));
    enc_raw(&text->encoded, encoded.data, encoded.len);
    text->next = reports->texts;
    reports->texts = text;
    struct node_disk_status_reply *reply = mem_alloc(sizeof(*reply));
    const enum errc rc = node_disk_status_reply_decode(enc_slice(&text->encoded), reply);
    for (uint32_t i = 0; rc == ERRC_OK && i < reply->count; i++) {
        const struct node_disk_status_entry *entry = &reply->entries[i];
        if (disk_reports_find(reports, entry->disk) == NULL) {
            memcpy(id_table_put(&reports->table, entry->disk.bytes, sizeof(*entry)), entry, sizeof(*entry));
        }
    }
    mem_free(reply);
    return rc;
}

const struct node_disk_status_entry *disk_reports_find(const struct disk_reports *reports, struct disk_id disk)
{
    return id_table_find(&reports->table, disk.bytes);
}

void disk_reports_free(struct disk_reports *reports)
{
    while (reports->texts != NULL) {
        struct disk_report_text *text = reports->texts;
        reports->texts = text->next;
        enc_free(&text->encoded);
        mem_free(text);
    }
    id_table_free(&reports->table);
}
