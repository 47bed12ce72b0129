/*
 * extent - what every layer means by an extent, its code and its shards (docs/formats/metadata.md, docs/formats/segment.md).
 *
 * An extent is at most EXTENT_BYTES_MAX of object data, immutable, named by an id that is never reused,
 * cut into stripes of k cells plus m parity cells. Shard i holds cell i of every stripe. All cells of a
 * shard have cell_bytes, but the last, which is as long as the last stripe needs (erasure/geometry.h).
 */
#ifndef COMMON_BASE_EXTENT_H
#define COMMON_BASE_EXTENT_H

#include "common/base/codec.h"
#include "common/base/id.h"

#define EXTENT_BYTES_MAX (64u << 20)   /* object data in one extent */
#define CELL_BYTES_MAX (128u << 10)    /* a cell of a large extent */
#define CELL_BYTES_UNIT 64             /* every cell length is a multiple */
#define CODE_K_MAX 16
#define CODE_M_MAX 6
#define CODE_SHARDS_MAX (CODE_K_MAX + CODE_M_MAX)

enum extent_matrix {
    MATRIX_COPIES = 1, /* k = 1: every shard is the data itself */
    MATRIX_CAUCHY = 2, /* gf_gen_cauchy1_matrix of isa-l, rows k..k+m-1 are parity */
    MATRIX_TIERED = 3, /* no shards: the rest of the code is 0, and extent_code_valid() is false. From level 11 on */
};

struct extent_code {
    uint8_t matrix;      /* enum extent_matrix */
    uint8_t k;           /* 1..CODE_K_MAX */
    uint8_t m;           /* 0..CODE_M_MAX */
    uint32_t cell_bytes; /* CELL_BYTES_UNIT..CELL_BYTES_MAX */
};

/*
 * A sealed extent is a row of units: ciphertext, then its tag (docs/formats/encryption.md). All but the last have SEALED_UNIT_BYTES, so
 * that none lies in two stripes.
 */
#define SEALED_UNIT_BYTES (64u << 10)
#define SEALED_TAG_BYTES 16u
#define SEALED_TEXT_BYTES (SEALED_UNIT_BYTES - SEALED_TAG_BYTES)
#define SEALED_EXTENT_BYTES_MAX (EXTENT_BYTES_MAX / SEALED_UNIT_BYTES * SEALED_TEXT_BYTES) /* logical */

static inline uint64_t sealed_stored_bytes(uint64_t logical_bytes)
{
    return logical_bytes + (logical_bytes + SEALED_TEXT_BYTES - 1) / SEALED_TEXT_BYTES * SEALED_TAG_BYTES;
}
/* Of whole units. */
static inline uint64_t sealed_logical_bytes(uint64_t stored_bytes)
{
    return stored_bytes - (stored_bytes + SEALED_UNIT_BYTES - 1) / SEALED_UNIT_BYTES * SEALED_TAG_BYTES;
}

enum extent_transform_kind {
    TRANSFORM_NONE,
    TRANSFORM_SEALED,     /* from level 10 on */
    TRANSFORM_COMPRESSED, /* from level 12 on (docs/formats/compression.md). Never tiered, and stored_bytes < logical_bytes */
};

/* How stored bytes come from logical bytes. */
struct extent_transform {
    uint8_t kind;           /* enum extent_transform_kind. NONE: stored_bytes == logical_bytes. Unless SEALED, the rest is zero */
    uint8_t key_ref[16];    /* random: names the data key */
    uint8_t nonce_base[12]; /* of its first unit; the last four bytes count units, big-endian */
};

/* The data key of a sealed extent that was written for another object, under the key of the one that refers to it. */
#define WRAPPED_KEY_BYTES 60
struct wrapped_key {
    bool given;
    uint8_t bytes[WRAPPED_KEY_BYTES];
};

/* Where the stored bytes of a tiered extent are (docs/formats/tiering.md). */
struct extent_remote {
    uint64_t tier; /* storage_tier.id */
    struct extent_id bundle;
    uint64_t offset; /* of its first block in the bundle */
};

/* The class into which repair is to encode an extent again, under the same id. From level 12 on. */
struct extent_upgrade {
    uint8_t k, m; /* k is 0 if no upgrade is pending */
    uint8_t medium;
    bool as_copies; /* the extent is small, and becomes m + 1 copies in a group of that class */
};

/* The extent as the metadata service knows it (table `extent index`) and as a reader needs it. */
struct extent {
    struct extent_id id;
    struct extent_code code;
    struct extent_transform transform;
    uint64_t logical_bytes;
    uint64_t stored_bytes;
    union {
        struct {
            uint32_t group;                    /* placement group */
            uint32_t epoch;                    /* of this record: repair publishes by compare-and-set on it */
            uint8_t position[CODE_SHARDS_MAX]; /* shard index -> position in the placement group */
        };
        struct extent_remote remote; /* MATRIX_TIERED. Of the fields below, such an extent has only `references` */
    };
    uint32_t missing;                       /* bit i: shard i is not there (never written, lost, or being rebuilt) */
    uint8_t class_k, class_m;               /* the code that its bucket's class asks for */
    bool is_stopgap;                        /* whole copies only because disks were offline: it is to be recoded. From level 11 on */
    bool is_twin;                           /* only in an object reply: it stands in for a tiered extent */
    bool was_moved_from;                    /* a version has left it for another place. From level 13 on */
    uint32_t references;                    /* versions and parts that use it */
    uint32_t packed;                        /* small objects put together in it (upkeep/pack_layout.h); 0: not so */
    struct extent_upgrade upgrade;
};

static inline bool extent_is_tiered(const struct extent *extent)
{
    return extent->code.matrix == MATRIX_TIERED;
}

static inline bool extent_is_compressed(const struct extent *extent)
{
    return extent->transform.kind == TRANSFORM_COMPRESSED;
}

static inline bool extent_awaits_upgrade(const struct extent *extent)
{
    return extent->upgrade.k != 0;
}

/* A part of an object's data: `length` bytes at `offset` (logical) of an extent. */
struct extent_ref {
    struct extent_id extent;
    uint64_t offset;
    uint64_t length;
    struct wrapped_key key;
};

/* Who an extent was written for, as far as known when the shard header is written: lets metadata
 * newer than the last backup be rebuilt from disks. Borrowed slices. */
struct extent_owner {
    uint64_t bucket_id;
    struct slice key;
    uint64_t session;
    uint8_t upload_id[16];   /* zero: not a part */
    uint16_t part_number;    /* 0: not a part */
    uint64_t object_offset;  /* of the extent's first byte in its object or part */
    uint64_t proposer_wall_ms;
};

void extent_encode(struct enc *enc, const struct extent *extent);
void extent_decode(struct dec *dec, struct extent *ret_extent); /* dec->failed on any value out of range */
void extent_transform_encode(struct enc *enc, const struct extent_transform *transform);
void extent_transform_decode(struct dec *dec, struct extent_transform *ret_transform);
void extent_ref_encode(struct enc *enc, const struct extent_ref *ref);
void extent_ref_decode(struct dec *dec, struct extent_ref *ret_ref);
void extent_owner_encode(struct enc *enc, const struct extent_owner *owner);
void extent_owner_decode(struct dec *dec, struct extent_owner *ret_owner); /* borrows the input */
bool extent_code_valid(const struct extent_code *code);

#endif
