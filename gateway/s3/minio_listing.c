#include "gateway/s3/minio_listing.h"

#include "gateway/s3/s3_tag_header.h"

#include <ctype.h>

void minio_listing_tags(struct enc *out, const struct s3_tag *tags, size_t count)
{
    if (count == 0) {
        return;
    }
    struct enc text = ENC_INIT;
    s3_tag_header_write(&text, tags, count);
    s3_xml_element(out, "UserTags", enc_slice(&text));
    enc_free(&text);
}

static bool is_element_name(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!isalnum(name.data[i]) && name.data[i] != '-' && name.data[i] != '_' && name.data[i] != '.') {
            return false;
        }
    }
    return name.len > 0;
}

/* `mc mirror -a` sends the listed headers back in its writes, which would be refused for these. */
static bool is_status(struct slice name)
{
    return s3_name_equal(name, "x-amz-tagging-count") || s3_name_equal(name, "x-amz-replication-status") ||
           s3_name_equal(name, "x-amz-restore");
}

/* Clients look names up in MinIO's exact spelling: content-type, but X-Amz-Meta-Color. */
static void name_write(struct enc *out, struct slice name)
{
    const bool has_capitals =
        s3_name_starts(name, "x-") && !s3_name_starts(name, "x-amz-object-lock-") && !s3_name_equal(name, "x-amz-storage-class");
    for (size_t i = 0; i < name.len; i++) {
        const bool is_capital = has_capitals && (i == 0 || name.data[i - 1] == '-');
        enc_u8(out, (uint8_t)(is_capital ? toupper(name.data[i]) : tolower(name.data[i])));
    }
}

void minio_listing_header(struct enc *out, struct slice name, struct slice value)
{
    if (!is_element_name(name) || is_status(name)) {
        return;
    }
    s3_xml_raw(out, "<");
    name_write(out, name);
    s3_xml_raw(out, ">");
    s3_xml_text(out, value);
    s3_xml_raw(out, "</");
    name_write(out, name);
    s3_xml_raw(out, ">");
}
