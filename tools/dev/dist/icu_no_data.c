/*
 * An ICU data library without items, which `make dist` links in place of 31 MB of locales and converters.
 * Character types, case folding and NFC are compiled into ICU's code, and libxml2 converts encodings with glibc's iconv.
 */
#include <stddef.h>
#include <unicode/udata.h>

struct icu_data {
    uint16_t header_bytes;
    uint8_t magic[2];
    UDataInfo info;
    _Alignas(16) uint32_t item_count;
};

const struct icu_data U_ICUDATA_ENTRY_POINT = {
    .header_bytes = offsetof(struct icu_data, item_count),
    .magic = { 0xda, 0x27 },
    .info = { .size = sizeof(UDataInfo), .sizeofUChar = sizeof(UChar), .dataFormat = { 'C', 'm', 'n', 'D' }, .formatVersion = { 1 } },
};
