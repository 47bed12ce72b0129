/*
 * fields - a message as a table of its fields, and the one encoder and decoder that walk it.
 *
 *     static FIELDS(meta_part,
 *         UINT(meta_part, number),
 *         BYTES(meta_part, etag_md5, 16),
 *         PART(meta_part, checksum, meta_checksum));
 *
 * defines meta_part_fields: what `struct meta_part` is in bytes, in this order. A row checks the type of its member when it is
 * compiled, and its bounds when it is decoded: an encoder trusts its caller. What no table can say has a pair of functions side by
 * side instead. Only files that describe messages include this.
 */
#ifndef COMMON_MESSAGES_FIELDS_H
#define COMMON_MESSAGES_FIELDS_H

#include "common/base/arena.h"
#include "common/base/codec.h"
#include "common/base/error.h"

#include <stddef.h>

enum field_kind {
    FIELD_END, /* of a table */
    FIELD_U8,
    FIELD_U8_MEDIUM,
    FIELD_BOOL,
    FIELD_U64,
    FIELD_UINT16,
    FIELD_UINT32,
    FIELD_UINT64,
    FIELD_RAW,
    FIELD_BYTES,
    FIELD_FLAGS,
    FIELD_FLAG,
    FIELD_PART,
    FIELD_ARRAY,
    FIELD_LIST,
    FIELD_PACKED,
    FIELD_WHEN,
    FIELD_IMPLIED,
    FIELD_CHECK,
};

struct field {
    uint8_t kind;              /* enum field_kind */
    uint16_t at;               /* offset of the member */
    uint32_t least, most;      /* bounds of the value, of the length of BYTES, of a count; RAW: its length */
    const struct fields *part; /* PART; ARRAY, LIST: of each item */
    uint16_t count_at;         /* ARRAY, LIST, PACKED: offset of the count; U8_MEDIUM: of the medium */
    uint16_t item_bytes;
    bool (*check)(const void *message);
};

struct fields {
    const struct field *table;
    void (*encode)(struct enc *enc, const void *in); /* these where there is no table */
    void (*decode)(struct dec *dec, void *ret);      /* into a struct that is all zero */
    uint16_t least_bytes;                            /* that they encode */
};

/* The offset of a member that must have this type. */
#define FIELD_AT(message, member, type) _Generic(((struct message *)0)->member, type: offsetof(struct message, member))

/* One byte, a number between two others. */
#define U8(message, member, least_, most_) \
    { .kind = FIELD_U8, .at = FIELD_AT(message, member, uint8_t), .least = (least_), .most = (most_) }
/* Likewise, with a medium behind it if there is one (medium_encode_after). */
#define U8_MEDIUM(message, member, least_, most_, medium)                                                                                  \
    {                                                                                                                                      \
        .kind = FIELD_U8_MEDIUM, .at = FIELD_AT(message, member, uint8_t), .least = (least_), .most = (most_),                             \
        .count_at = FIELD_AT(message, medium, uint8_t)                                                                                     \
    }
#define BOOL(message, member) { .kind = FIELD_BOOL, .at = FIELD_AT(message, member, bool), .most = 1 }
#define U64(message, member) { .kind = FIELD_U64, .at = FIELD_AT(message, member, uint64_t) } /* eight bytes */
/* LEB128; it must fit the member. */
#define UINT(message, member)                                                                                                  \
    { .kind = _Generic(((struct message *)0)->member, uint16_t: FIELD_UINT16, uint32_t: FIELD_UINT32, uint64_t: FIELD_UINT64), \
      .at = offsetof(struct message, member) }
/* An array of bytes, as it is. */
#define RAW(message, member) \
    { .kind = FIELD_RAW, .at = FIELD_AT(message, member, uint8_t *), .most = sizeof(((struct message *)0)->member) }
/* A slice: its length, and so many bytes. */
#define BYTES(message, member, most) BYTES_IN(message, member, 0, most)
#define BYTES_IN(message, member, least_, most_) \
    { .kind = FIELD_BYTES, .at = FIELD_AT(message, member, struct slice), .least = (least_), .most = (most_) }
#define BYTES_ANY UINT32_MAX
/* One byte that holds the FLAGs which follow it in the table, the first as its lowest bit. */
#define FLAGS { .kind = FIELD_FLAGS }
#define FLAG(message, member) { .kind = FIELD_FLAG, .at = FIELD_AT(message, member, bool) }
/* A member that is a struct with fields of its own. */
#define PART(message, member, type) PART_AS(message, member, type, type)
#define PART_AS(message, member, type, name) \
    { .kind = FIELD_PART, .at = FIELD_AT(message, member, struct type), .part = &name##_fields }
/* The whole struct, as another table says it. */
#define SAME(name) { .kind = FIELD_PART, .part = &name##_fields }
/* A count, and so many structs; decoded into the arena. NULL is encoded as none. */
#define ARRAY(message, count, items, most_, type) ARRAY_AS(message, count, items, most_, struct type, type)
#define ARRAY_AS(message, count, items, most_, type, name)                                                       \
    { .kind = FIELD_ARRAY, .at = _Generic(((struct message *)0)->items, type *: offsetof(struct message, items), \
                                          const type *: offsetof(struct message, items)),                        \
      .most = (most_), .part = &name##_fields, .count_at = FIELD_AT(message, count, uint32_t), .item_bytes = sizeof(type) }
/* As ARRAY, of items that stand in the struct itself. */
#define LIST(message, count, items, most_, type)                                                                  \
    { .kind = FIELD_LIST, .at = FIELD_AT(message, items, struct type *), .most = (most_), .part = &type##_fields, \
      .count_at = FIELD_AT(message, count, uint32_t), .item_bytes = sizeof(struct type) }
/* A count, and a slice of so many pieces of `each` bytes. */
#define PACKED(message, count, member, most_, each)                                         \
    { .kind = FIELD_PACKED, .at = FIELD_AT(message, member, struct slice), .most = (most_), \
      .count_at = FIELD_AT(message, count, uint32_t), .item_bytes = (each) }
/* The next row counts only where this byte or bool, of a row before, is between two values. */
#define WHEN(message, member, least_, most_)                                                                       \
    { .kind = FIELD_WHEN, .at = _Generic(((struct message *)0)->member, uint8_t: offsetof(struct message, member), \
                                         bool: offsetof(struct message, member)), .least = (least_), .most = (most_) }
/* A bool that is true wherever this table is decoded, and takes no bytes. */
#define IMPLIED(message, member) { .kind = FIELD_IMPLIED, .at = FIELD_AT(message, member, bool) }

/* What bounds of single fields can't say of a decoded message: false refuses it. */
#define CHECK(function) { .kind = FIELD_CHECK, .check = (function) }

#define FIELDS(name, ...) \
    const struct fields name##_fields = { .table = (const struct field[]){ __VA_ARGS__, { .kind = FIELD_END } } }

void fields_encode(struct enc *enc, const struct fields *fields, const void *in);
/*
 * Decodes a whole message.
 *
 * arena        for its arrays; NULL: it has none
 * ret, bytes   the struct and its size
 * Errors       CORRUPT unless the input is exactly one such message; LIMIT the arena is full
 */
MUST_CHECK enum errc fields_decode(struct slice input, struct arena *arena, const struct fields *fields, void *ret, size_t bytes);
/* A part without arrays, into a struct that is all zero; dec->failed says whether it was one. */
void fields_decode_part(struct dec *dec, const struct fields *fields, void *ret);

/* M_encode() and M_decode() of a message M without an ARRAY. */
#define FIELDS_MESSAGE(message)                                                  \
    void message##_encode(struct enc *enc, const struct message *in)             \
    {                                                                            \
        fields_encode(enc, &message##_fields, in);                               \
    }                                                                            \
    enum errc message##_decode(struct slice bytes, struct message *ret)          \
    {                                                                            \
        return fields_decode(bytes, NULL, &message##_fields, ret, sizeof(*ret)); \
    }

/* Decoding in steps, for what is put together from several tables. */
struct fields_input {
    struct dec dec;
    struct arena *arena;
    bool full; /* the arena was */
};
void fields_decode_step(struct fields_input *in, const struct fields *fields, void *ret);
MUST_CHECK enum errc fields_decode_end(const struct fields_input *in);

#endif
