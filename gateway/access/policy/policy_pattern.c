#include "gateway/access/policy/policy_pattern.h"

#include "common/base/mem.h"

#include <strings.h>

static uint8_t lower(uint8_t c)
{
    return c >= 'A' && c <= 'Z' ? (uint8_t)(c + 'a' - 'A') : c;
}

bool policy_names_equal(struct slice a, struct slice b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0 ||
                              strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0);
}

static struct slice trimmed(struct slice text)
{
    while (text.len > 0 && text.data[0] == ' ') {
        text = slice_skip(text, 1);
    }
    while (text.len > 0 && text.data[text.len - 1] == ' ') {
        text.len--;
    }
    return text;
}

static const uint8_t *find_byte(struct slice text, uint8_t c)
{
    return text.len > 0 ? memchr(text.data, c, text.len) : NULL;
}

/* The inside of ${...}: a key, or a key and its default in single quotes. */
static bool variable_parse(struct slice inside, struct policy_piece *piece)
{
    const uint8_t *comma = find_byte(inside, ',');
    piece->key = trimmed(comma == NULL ? inside : slice_of(inside.data, (size_t)(comma - inside.data)));
    piece->has_fallback = comma != NULL;
    if (comma != NULL) {
        struct slice quoted = trimmed(slice_skip(inside, (size_t)(comma - inside.data) + 1));
        if (quoted.len < 2 || quoted.data[0] != '\'' || quoted.data[quoted.len - 1] != '\'') {
            return false;
        }
        piece->fallback = slice_of(quoted.data + 1, quoted.len - 2);
    }
    return piece->key.len > 0;
}

struct compiler {
    struct policy_syntax syntax;
    struct slice rest;           /* of the arena's copy of the source */
    uint8_t *out;                /* compiled text: never longer than its source */
    size_t out_len;
    size_t piece_start;          /* in out */
    struct policy_piece *pieces;
    size_t piece_count;
};

static bool is_escape(struct slice inside)
{
    return inside.len == 1 && (inside.data[0] == '*' || inside.data[0] == '?' || inside.data[0] == '$');
}

static void compile_byte(struct compiler *c)
{
    uint8_t byte = c->rest.data[0];
    c->rest = slice_skip(c->rest, 1);
    if (c->syntax.wildcards && (byte == '*' || byte == '?')) {
        byte = byte == '*' ? PATTERN_MANY : PATTERN_ONE;
    }
    c->out[c->out_len++] = byte;
}

static bool compile_variable(struct compiler *c)
{
    const uint8_t *end = find_byte(c->rest, '}');
    if (end == NULL) {
        return false;
    }
    struct slice inside = slice_of(c->rest.data + 2, (size_t)(end - c->rest.data) - 2);
    c->rest = slice_skip(c->rest, inside.len + 3);
    if (is_escape(inside)) {
        c->out[c->out_len++] = inside.data[0];
        return true;
    }
    struct policy_piece *piece = &c->pieces[c->piece_count++];
    *piece = (struct policy_piece){ .text = slice_of(c->out + c->piece_start, c->out_len - c->piece_start) };
    c->piece_start = c->out_len;
    return variable_parse(inside, piece);
}

static size_t variables_count(struct slice source)
{
    size_t count = 0;
    for (size_t i = 0; i + 1 < source.len; i++) {
        count += source.data[i] == '$' && source.data[i + 1] == '{';
    }
    return count;
}

static void compile_finish(struct compiler *c, struct policy_pattern *ret)
{
    struct slice tail = slice_of(c->out + c->piece_start, c->out_len - c->piece_start);
    if (c->piece_count == 0) {
        *ret = (struct policy_pattern){ .text = tail };
        return;
    }
    c->pieces[c->piece_count++] = (struct policy_piece){ .text = tail };
    *ret = (struct policy_pattern){ .pieces = c->pieces, .piece_count = c->piece_count };
}

static void head_find(struct policy_pattern *pattern)
{
    const struct slice text = pattern->pieces != NULL ? pattern->pieces[0].text : pattern->text;
    size_t len = 0;
    while (len < text.len && text.data[len] != PATTERN_MANY && text.data[len] != PATTERN_ONE) {
        len++;
    }
    pattern->head_bytes = len;
    pattern->head_end = policy_word_before(text, len);
}

enum errc policy_pattern_compile(struct arena *arena, struct slice source, struct policy_syntax syntax, struct policy_pattern *ret)
{
    size_t variables = syntax.variables ? variables_count(source) : 0;
    struct compiler c = { .syntax = syntax, .rest = variables > 0 ? arena_copy(arena, source) : source };
    c.out = arena_alloc(arena, source.len + 1);
    c.pieces = variables > 0 ? arena_alloc(arena, (variables + 1) * sizeof(*c.pieces)) : NULL;
    if (c.out == NULL || (variables > 0 && (c.rest.data == NULL || c.pieces == NULL))) {
        return ERRC_LIMIT;
    }
    while (c.rest.len > 0) {
        if (variables == 0 || !slice_starts(c.rest, slice_str("${"))) {
            compile_byte(&c);
        } else if (!compile_variable(&c)) {
            return ERRC_INVALID;
        }
    }
    compile_finish(&c, ret);
    head_find(ret);
    return ERRC_OK;
}

/* Bytes that would be read as wildcards are in no UTF-8, but a header may hold them. */
static bool is_text(struct slice value)
{
    return find_byte(value, PATTERN_MANY) == NULL && find_byte(value, PATTERN_ONE) == NULL;
}

static bool piece_value(const struct policy_piece *piece, policy_lookup_fn lookup, void *data, struct slice *ret)
{
    *ret = SLICE_EMPTY;
    if (piece->key.len == 0 || lookup(data, piece->key, ret)) {
        return is_text(*ret);
    }
    *ret = piece->fallback;
    return piece->has_fallback;
}

static uint8_t *append(uint8_t *at, struct slice bytes)
{
    if (bytes.len > 0) {
        memcpy(at, bytes.data, bytes.len);
    }
    return at + bytes.len;
}

enum errc policy_pattern_expand(const struct policy_pattern *pattern, policy_lookup_fn lookup, void *data, struct arena *arena,
                                struct slice *ret)
{
    if (pattern->pieces == NULL) {
        *ret = pattern->text;
        return ERRC_OK;
    }
    struct slice *values = arena_alloc(arena, pattern->piece_count * sizeof(*values));
    if (values == NULL) {
        return ERRC_LIMIT;
    }
    size_t len = 0;
    for (size_t i = 0; i < pattern->piece_count; i++) {
        if (!piece_value(&pattern->pieces[i], lookup, data, &values[i])) {
            return ERRC_NOT_FOUND;
        }
        len += pattern->pieces[i].text.len + values[i].len;
    }
    uint8_t *text = arena_alloc(arena, len + 1);
    if (text == NULL) {
        return ERRC_LIMIT;
    }
    uint8_t *at = text;
    for (size_t i = 0; i < pattern->piece_count; i++) {
        at = append(append(at, pattern->pieces[i].text), values[i]);
    }
    *ret = slice_of(text, len);
    return ERRC_OK;
}

static bool is_continuation(uint8_t byte)
{
    return (byte & 0xC0) == 0x80;
}

/* Bytes of the character that begins at text[at]. */
static size_t character_bytes(struct slice text, size_t at)
{
    size_t end = at + 1;
    while (end < text.len && is_continuation(text.data[end])) {
        end++;
    }
    return end - at;
}

/* 0: the pattern's byte doesn't stand for what is at text[at]. */
static size_t step_bytes(uint8_t pattern, struct slice text, size_t at, bool any_case)
{
    if (pattern == PATTERN_ONE) {
        return character_bytes(text, at);
    }
    return pattern == text.data[at] || (any_case && lower(pattern) == lower(text.data[at])) ? 1 : 0;
}

#define NO_MATCH SIZE_MAX

/* A part is a piece of a pattern without stars. Returns where it ends if it begins at text[at]. */
static size_t part_end(struct slice part, struct slice text, size_t at, bool any_case, size_t *steps)
{
    for (size_t i = 0; i < part.len; i++) {
        const size_t step = at < text.len ? step_bytes(part.data[i], text, at, any_case) : 0;
        *steps += 1 + step / 2; /* in a header that is not UTF-8, a "character" can be long */
        if (step == 0) {
            return NO_MATCH;
        }
        at += step;
    }
    return at;
}

#define WORD_BITS   64
#define BYTE_VALUES 256
#define TABLE_STEPS 32 /* clearing one word for each value of a byte */

/* 64 positions of a part, one bit each. */
struct part_word {
    uint64_t of_byte[BYTE_VALUES]; /* where the part has this byte */
    uint64_t matched;              /* up to where the part matches the end of the text that has been read */
};

static void part_words_advance(struct part_word *words, size_t count, uint8_t byte)
{
    uint64_t carry = 1; /* a match may begin anywhere */
    for (struct part_word *word = words; word < words + count; word++) {
        const uint64_t wildcards = word->of_byte[PATTERN_ONE];
        const uint64_t staying = is_continuation(byte) ? word->matched & wildcards : 0; /* a `?` takes its whole character */
        const uint64_t moving = word->matched & ~staying;
        word->matched = ((moving << 1 | carry) & (word->of_byte[byte] | wildcards)) | staying;
        carry = moving >> (WORD_BITS - 1);
    }
}

/* The shift-and algorithm: it tries all starting points at once, and reads each byte of the text once. */
static size_t part_scan(struct slice part, struct slice text, size_t at, bool any_case, size_t *steps)
{
    const size_t last = part.len - 1, count = last / WORD_BITS + 1;
    struct part_word only = { .matched = 0 };
    struct part_word *words = count == 1 ? &only : mem_zalloc(count * sizeof(*words));
    for (size_t i = 0; i < part.len; i++) {
        words[i / WORD_BITS].of_byte[any_case ? lower(part.data[i]) : part.data[i]] |= UINT64_C(1) << i % WORD_BITS;
    }
    size_t end = NO_MATCH;
    for (*steps += count * TABLE_STEPS; at < text.len && end == NO_MATCH && *steps < POLICY_STEPS_MAX; at++) {
        part_words_advance(words, count, any_case ? lower(text.data[at]) : text.data[at]);
        *steps += count;
        if ((words[count - 1].matched >> last % WORD_BITS & 1) != 0) {
            end = at + (part.data[last] == PATTERN_ONE ? character_bytes(text, at) : 1);
        }
    }
    if (words != &only) {
        mem_free(words);
    }
    return end;
}

/* Returns the end of its first occurrence from text[at] on. A later one would only leave less text for the following parts. */
static size_t part_find(struct slice part, struct slice text, size_t at, bool any_case, size_t *steps)
{
    if (part.len == 0) {
        return at;
    }
    if (part.len > text.len - at) {
        return NO_MATCH;
    }
    if (!any_case && find_byte(part, PATTERN_ONE) == NULL) {
        const uint8_t *found = memmem(text.data + at, text.len - at, part.data, part.len);
        const size_t end = found != NULL ? (size_t)(found - text.data) + part.len : text.len;
        *steps += POLICY_LOOKUP_STEPS + end - at;
        return found != NULL ? end : NO_MATCH;
    }
    return part_scan(part, text, at, any_case, steps);
}

/* The part after the last star has a fixed number of characters, so there is one place where it can begin. */
static bool tail_matches(struct slice tail, struct slice text, size_t at, bool any_case, size_t *steps)
{
    size_t start = text.len;
    for (size_t i = tail.len; i-- > 0;) {
        if (start == at) {
            return false;
        }
        start--;
        while (tail.data[i] == PATTERN_ONE && start > at && is_continuation(text.data[start])) {
            start--;
        }
    }
    return part_end(tail, text, start, any_case, steps) == text.len;
}

/* Takes the part before the next star, and that star, from the pattern. False: there is no further star. */
static bool part_take(struct slice *pattern, struct slice *ret_part)
{
    const uint8_t *star = find_byte(*pattern, PATTERN_MANY);
    if (star == NULL) {
        return false;
    }
    *ret_part = slice_of(pattern->data, (size_t)(star - pattern->data));
    *pattern = slice_skip(*pattern, ret_part->len + 1);
    return true;
}

bool policy_text_matches(struct slice pattern, struct slice text, bool any_case, size_t *steps)
{
    struct slice part;
    if (*steps >= POLICY_STEPS_MAX) {
        return false;
    }
    *steps += 1 + pattern.len + text.len / POLICY_STEP_BYTES;
    if (!part_take(&pattern, &part)) {
        return part_end(pattern, text, 0, any_case, steps) == text.len;
    }
    size_t at = part_end(part, text, 0, any_case, steps);
    while (at != NO_MATCH && part_take(&pattern, &part)) {
        at = part_find(part, text, at, any_case, steps);
    }
    return at != NO_MATCH && tail_matches(pattern, text, at, any_case, steps);
}

#define ARN_COLONS 5 /* arn:partition:service:region:account:resource */

static bool arn_part(struct slice *rest, struct slice *ret)
{
    const uint8_t *colon = find_byte(*rest, ':');
    if (colon == NULL) {
        return false;
    }
    *ret = slice_of(rest->data, (size_t)(colon - rest->data));
    *rest = slice_skip(*rest, ret->len + 1);
    return true;
}

bool policy_arn_matches(struct slice pattern, struct slice arn, size_t *steps)
{
    for (int i = 0; i < ARN_COLONS; i++) {
        struct slice expected;
        struct slice part;
        if (!arn_part(&pattern, &expected) || !arn_part(&arn, &part) || !policy_text_matches(expected, part, false, steps)) {
            return false;
        }
    }
    return policy_text_matches(pattern, arn, false, steps);
}

bool policy_pattern_is_fixed(const struct policy_pattern *pattern)
{
    return pattern->pieces == NULL && is_text(pattern->text);
}
