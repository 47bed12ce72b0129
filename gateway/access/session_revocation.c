#include "gateway/access/session_revocation.h"

#include "common/base/digest.h"
#include "gateway/access/principal.h"

#include <stdio.h>

#define MERGED_BYTES_MAX 22                                               /* a line without a name */
#define SIGN_OUT_KEPT_MS ((SESSION_CONSOLE_SECONDS_MAX + UINT64_C(3600)) * 1000)
#define KEPT_MS ((SESSION_SECONDS_MAX + UINT64_C(86400)) * 1000) /* a day more, for clocks that differ */

bool session_revocation_next(struct slice *rest, struct session_revocation *ret)
{
    struct dec dec = dec_of(*rest);
    const uint8_t of = dec_u8(&dec);
    ret->of = of < REVOCATION_OF_END ? (enum revocation_of)of : REVOCATION_OF_ALL; /* what is not understood lets nobody through */
    ret->name = dec_bytes(&dec);
    ret->revision = dec_uint(&dec);
    ret->made_ms = dec_uint(&dec);
    *rest = dec.failed ? SLICE_EMPTY : slice_skip(*rest, rest->len - dec_left(&dec));
    return !dec.failed;
}

static void line_add(const struct session_revocation *line, struct enc *out)
{
    enc_u8(out, (uint8_t)line->of);
    enc_bytes(out, line->name);
    enc_uint(out, line->revision);
    enc_uint(out, line->made_ms);
}

/*
 * Replaces the oldest lines with one for all sessions that were issued before them. Those have expired, so this only stops the work that
 * they started, which is safer than letting a revoked session's work resume.
 */
static void oldest_merge(struct slice text, uint64_t now_ms, struct enc *out)
{
    struct session_revocation merged = { .of = REVOCATION_OF_ALL }, line;
    struct slice rest = text;
    while (text.len + MERGED_BYTES_MAX > SESSION_REVOCATIONS_BYTES_MAX && session_revocation_next(&rest, &line) &&
           line.made_ms + KEPT_MS <= now_ms) {
        merged.revision = line.revision;
        merged.made_ms = line.made_ms;
        text = rest;
    }
    if (merged.revision != 0) {
        line_add(&merged, out);
    }
    enc_raw(out, text.data, text.len);
}

void session_revocation_add(struct slice text, const struct session_revocation *added, struct enc *out)
{
    struct enc lines = ENC_INIT;
    for (struct session_revocation line; session_revocation_next(&text, &line);) {
        const bool is_taken_in = added->of == REVOCATION_OF_ALL || (added->of == line.of && slice_equal(added->name, line.name));
        if (!is_taken_in) {
            line_add(&line, &lines);
        }
    }
    line_add(added, &lines);
    oldest_merge(enc_slice(&lines), added->made_ms, out);
    enc_free(&lines);
}

static bool is_meant(const struct session_token *session, const struct session_revocation *line)
{
    const bool is_users = session->kind == SESSION_USER || session->kind == SESSION_FEDERATED;
    switch (line->of) {
    case REVOCATION_OF_USER:
        return is_users && slice_equal(line->name, session->source.len > 0 ? session->source : slice_str(ACCOUNT_ROOT_NAME));
    case REVOCATION_OF_ROLE: return session->kind == SESSION_ROLE && slice_equal(line->name, session->source);
    case REVOCATION_OF_PROVIDER: return slice_equal(line->name, session->provider);
    case REVOCATION_OF_SUBJECT: return slice_equal(line->name, session->subject) || slice_equal(line->name, session->name);
    case REVOCATION_OF_KEY:
        return slice_equal(line->name, session->access_key) || slice_equal(line->name, session->parent_key) ||
               (session->sign_in.len > 0 && slice_equal(line->name, session->sign_in));
    case REVOCATION_OF_ALL:
    case REVOCATION_OF_END: break;
    }
    return true;
}

/* Federated keys are mirrored to other sites, where their revision means nothing, so their time counts too. */
static bool is_older(const struct session_token *session, const struct session_revocation *line)
{
    return session->revision < line->revision || (session->use == SESSION_FOR_OWN_KEYS && session->issued_ms < line->made_ms);
}

bool session_is_revoked(const struct session_token *session, struct slice text)
{
    for (struct session_revocation line; session_revocation_next(&text, &line);) {
        if (is_older(session, &line) && is_meant(session, &line)) {
            return true;
        }
    }
    return false;
}

struct slice session_sign_outs_name(struct slice account, char ret_name[SESSION_SIGN_OUTS_NAME_BYTES])
{
    (void)snprintf(ret_name, SESSION_SIGN_OUTS_NAME_BYTES, "sign-outs-%.*s", (int)account.len, (const char *)account.data);
    return slice_str(ret_name);
}

void session_sign_out_add(struct slice text, const struct session_revocation *added, struct enc *out)
{
    const size_t start = out->len;
    for (struct session_revocation line; session_revocation_next(&text, &line);) {
        if (line.made_ms + SIGN_OUT_KEPT_MS > added->made_ms) {
            line_add(&line, out);
        }
    }
    line_add(added, out);
    if (out->len - start > SESSION_REVOCATIONS_BYTES_MAX) {
        out->len = start;
        line_add(&(struct session_revocation){ .of = REVOCATION_OF_ALL, .revision = added->revision, .made_ms = added->made_ms }, out);
    }
}

/* ---- sign-outs with owners ---- */

/*
 * A session's path is its owner and its sign-in, and an entry covers the paths that begin with its name. The owner is OWNER_ROOT or
 * OWNER_OTHER and a hash. No sign-in begins with those bytes, so the entries from before the upgrade stay apart.
 */
enum { OWNER_ROOT = 1, OWNER_OTHER = 2 };
#define OWNER_HASH_BYTES 10
#define OWNER_BYTES      (1 + OWNER_HASH_BYTES)
#define EXACT_BYTES_MAX  (48u << 10) /* of entries with owners; beyond this, new ones omit the sign-in */
#define OWNED_BYTES_MAX  (120u << 10)
_Static_assert(OWNED_BYTES_MAX + SESSION_REVOCATIONS_BYTES_MAX < IDENTITY_RECORD_BYTES_MAX - 1024, "a full older list must fit too");

static void path_write(const struct session_token *session, struct enc *path)
{
    uint8_t hash[SHA256_BYTES];
    session_owner_hash(session, hash);
    enc_u8(path, session->kind == SESSION_USER && session->source.len == 0 ? OWNER_ROOT : OWNER_OTHER);
    enc_raw(path, hash, OWNER_HASH_BYTES);
    enc_raw(path, session->sign_in.data, session->sign_in.len);
}

static bool has_owner(const struct session_revocation *line)
{
    return line->name.len > 0 && (line->name.data[0] == OWNER_ROOT || line->name.data[0] == OWNER_OTHER);
}

bool session_has_signed_out(const struct session_token *session, struct slice text)
{
    struct enc path = ENC_INIT;
    bool is_covered = false;
    path_write(session, &path);
    for (struct session_revocation line; !is_covered && session_revocation_next(&text, &line);) {
        is_covered = is_older(session, &line) && (has_owner(&line) ? slice_starts(enc_slice(&path), line.name) : is_meant(session, &line));
    }
    enc_free(&path);
    return is_covered;
}

static void line_absorb(struct session_revocation *wider, const struct session_revocation *line)
{
    if (line->revision > wider->revision) {
        wider->revision = line->revision;
    }
    if (line->made_ms > wider->made_ms) {
        wider->made_ms = line->made_ms;
    }
}

/* Copies `text`, but lets `wider` absorb the first entries that it covers, until at most kept_bytes are left. */
static void covered_absorb(struct slice text, size_t kept_bytes, struct session_revocation *wider, struct enc *out)
{
    const size_t start = out->len;
    for (struct session_revocation line; out->len - start + text.len > kept_bytes && session_revocation_next(&text, &line);) {
        if (slice_starts(line.name, wider->name)) {
            line_absorb(wider, &line);
        } else {
            line_add(&line, out);
        }
    }
    enc_raw(out, text.data, text.len);
}

static void owned_fit(struct slice owned, struct enc *out)
{
    static const uint8_t others = OWNER_OTHER;
    struct session_revocation merged = { .of = REVOCATION_OF_KEY, .name = slice_of(&others, 1) };
    struct enc kept = ENC_INIT;
    covered_absorb(owned, OWNED_BYTES_MAX, &merged, &kept);
    if (merged.revision != 0) {
        line_add(&merged, out);
    }
    enc_raw(out, kept.data, kept.len);
    enc_free(&kept);
}

void session_sign_out_add_owned(struct slice text, const struct session_token *session, uint64_t revision, uint64_t now_ms, struct enc *out)
{
    struct enc path = ENC_INIT, before = ENC_INIT, after = ENC_INIT;
    for (struct session_revocation line; session_revocation_next(&text, &line);) {
        if (line.made_ms + SIGN_OUT_KEPT_MS > now_ms) {
            line_add(&line, has_owner(&line) ? &before : out);
        }
    }
    path_write(session, &path);
    const struct slice name = slice_of(path.data, before.len < EXACT_BYTES_MAX ? path.len : OWNER_BYTES);
    struct session_revocation added = { REVOCATION_OF_KEY, name, revision, now_ms };
    covered_absorb(enc_slice(&before), 0, &added, &after);
    line_add(&added, &after);
    owned_fit(enc_slice(&after), out);
    enc_free(&path);
    enc_free(&before);
    enc_free(&after);
}
