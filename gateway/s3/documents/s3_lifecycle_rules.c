#include "gateway/s3/documents/s3_lifecycle_rules.h"

#include "common/base/storage_class.h"
#include "gateway/s3/documents/s3_documents.h"

/* ---- from the document ---- */

static bool filter_read(struct arena *arena, const struct s3_xml_node *rule, struct lifecycle_rule *ret)
{
    const struct s3_xml_node *filter = s3_xml_child(rule, "Filter");
    const struct s3_xml_node *all = s3_xml_child(filter, "And");
    const struct s3_xml_node *from = all != NULL ? all : filter != NULL ? filter : rule;
    const struct s3_xml_node *larger = s3_xml_child(from, "ObjectSizeGreaterThan");
    const struct s3_xml_node *smaller = s3_xml_child(from, "ObjectSizeLessThan");
    struct s3_tag *tags = NULL;
    ret->prefix = s3_xml_child_text(from, "Prefix");
    ret->has_sizes = larger != NULL || smaller != NULL;
    ret->has_larger = larger != NULL;
    ret->larger_than = s3_xml_integer(larger);
    ret->smaller_than = smaller != NULL ? s3_xml_integer(smaller) : UINT64_MAX;
    bool read = filter == NULL || s3_tags_read(arena, from, &tags, &ret->tag_count, NULL) == S3_ERROR_NONE;
    ret->tags = tags;
    return read;
}

static void actions_read(const struct s3_xml_node *rule, struct lifecycle_rule *ret)
{
    const struct s3_xml_node *expiration = s3_xml_child(rule, "Expiration");
    const struct s3_xml_node *older = s3_xml_child(rule, "NoncurrentVersionExpiration");
    const struct s3_xml_node *abort = s3_xml_child(rule, "AbortIncompleteMultipartUpload");
    ret->days = (uint32_t)s3_xml_integer(s3_xml_child(expiration, "Days")); /* these are bounded by the table */
    ret->date_ms = s3_xml_date_ms(s3_xml_child(expiration, "Date"));
    ret->drops_markers = s3_xml_true(s3_xml_child(expiration, "ExpiredObjectDeleteMarker"));
    ret->purges = s3_xml_true(s3_xml_child(expiration, "ExpiredObjectAllVersions"));
    ret->noncurrent_days = (uint32_t)s3_xml_integer(s3_xml_child(older, "NoncurrentDays"));
    ret->noncurrent_newer = (uint32_t)s3_xml_integer(s3_xml_child(older, "NewerNoncurrentVersions"));
    ret->abort_days = (uint32_t)s3_xml_integer(s3_xml_child(abort, "DaysAfterInitiation"));
}

/* False: the node is something else. */
static bool transition_read(const struct s3_xml_node *node, struct lifecycle_transition *ret)
{
    const bool of_noncurrent = strcmp(node->name, "NoncurrentVersionTransition") == 0;
    if (!of_noncurrent && strcmp(node->name, "Transition") != 0) {
        return false;
    }
    *ret = (struct lifecycle_transition){
        .of_noncurrent = of_noncurrent,
        .days = (uint32_t)s3_xml_integer(s3_xml_child(node, of_noncurrent ? "NoncurrentDays" : "Days")),
        .date_ms = s3_xml_date_ms(s3_xml_child(node, "Date")),
        .newer = (uint32_t)s3_xml_integer(s3_xml_child(node, "NewerNoncurrentVersions")),
        .storage_class = s3_xml_child_text(node, "StorageClass"),
    };
    return true;
}

static bool transitions_read(struct arena *arena, const struct s3_xml_node *rule, struct lifecycle_rule *ret)
{
    size_t count = s3_xml_count(rule, "Transition") + s3_xml_count(rule, "NoncurrentVersionTransition");
    ret->transitions = count > 0 ? arena_zalloc(arena, count * sizeof(*ret->transitions)) : NULL;
    for (const struct s3_xml_node *node = rule->child; node != NULL && ret->transitions != NULL; node = node->next) {
        if (transition_read(node, &ret->transitions[ret->transition_count])) {
            ret->transition_count++;
        }
    }
    return ret->transition_count == count;
}

enum s3_error lifecycle_rules_read(struct arena *arena, struct slice stored, struct lifecycle_rules *ret)
{
    struct s3_xml_node *root;
    const uint8_t *end = stored.len > 0 ? memchr(stored.data, '\n', stored.len) : NULL;
    struct slice document = end != NULL ? slice_skip(stored, (size_t)(end - stored.data) + 1) : SLICE_EMPTY;
    *ret = (struct lifecycle_rules){ .moves_small = slice_starts(stored, slice_str("varies_by_storage_class")) };
    enum s3_error code = s3_document_read(arena, document, S3_XML_BYTES_MAX, &s3_document_lifecycle, &root, NULL);
    if (code != S3_ERROR_NONE) {
        return code;
    }
    ret->rules = arena_zalloc(arena, s3_xml_count(root, "Rule") * sizeof(*ret->rules));
    if (ret->rules == NULL) {
        return S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED;
    }
    uint32_t place = 0;
    for (const struct s3_xml_node *node = root->child; node != NULL; node = node->next, place++) {
        struct lifecycle_rule *rule = &ret->rules[ret->count];
        if (!slice_equal_str(s3_xml_child_text(node, "Status"), "Enabled")) {
            continue;
        }
        rule->id = s3_xml_child_text(node, "ID");
        rule->place = place;
        if (!filter_read(arena, node, rule) || !transitions_read(arena, node, rule)) {
            return S3_ERROR_MAX_MESSAGE_LENGTH_EXCEEDED;
        }
        actions_read(node, rule);
        ret->ask_tags = ret->ask_tags || rule->tag_count > 0;
        ret->moves = ret->moves || rule->transition_count > 0;
        ret->count++;
    }
    return S3_ERROR_NONE;
}

bool lifecycle_has_minio_forms(const struct s3_xml_node *root)
{
    for (const struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next) {
        const struct s3_xml_node *older = s3_xml_child(rule, "NoncurrentVersionExpiration");
        if ((older != NULL && s3_xml_child(older, "NoncurrentDays") == NULL) ||
            s3_xml_child(s3_xml_child(rule, "Expiration"), "ExpiredObjectAllVersions") != NULL) {
            return true;
        }
    }
    return false;
}

static bool rule_copy(struct arena *arena, const struct lifecycle_rule *from, struct lifecycle_rule *to)
{
    struct s3_tag *tags = arena_zalloc(arena, (from->tag_count + 1) * sizeof(*tags));
    *to = *from;
    to->id = arena_copy(arena, from->id);
    to->prefix = arena_copy(arena, from->prefix);
    to->tags = tags;
    to->transitions = NULL;
    to->transition_count = 0;
    bool copied = tags != NULL && (from->id.len == 0 || to->id.data != NULL) && (from->prefix.len == 0 || to->prefix.data != NULL);
    for (size_t i = 0; copied && i < from->tag_count; i++) {
        tags[i] = (struct s3_tag){ arena_copy(arena, from->tags[i].key), arena_copy(arena, from->tags[i].value) };
        copied = tags[i].key.data != NULL && (from->tags[i].value.len == 0 || tags[i].value.data != NULL);
    }
    return copied;
}

struct lifecycle_rules lifecycle_rules_expiring(struct arena *arena, const struct lifecycle_rules *from)
{
    struct lifecycle_rules ret = { .rules = NULL };
    size_t count = 0;
    for (size_t i = 0; i < from->count; i++) {
        count += from->rules[i].days > 0 || from->rules[i].date_ms > 0 || from->rules[i].abort_days > 0 ? 1 : 0;
    }
    ret.rules = count > 0 ? arena_zalloc(arena, count * sizeof(*ret.rules)) : NULL;
    for (size_t i = 0; i < from->count && ret.rules != NULL; i++) {
        if (from->rules[i].days == 0 && from->rules[i].date_ms == 0 && from->rules[i].abort_days == 0) {
            continue;
        }
        if (!rule_copy(arena, &from->rules[i], &ret.rules[ret.count])) {
            return (struct lifecycle_rules){ .rules = NULL };
        }
        ret.ask_tags = ret.ask_tags || from->rules[i].tag_count > 0;
        ret.count++;
    }
    return ret;
}

/* ---- what it does ---- */

static uint64_t due_ms(uint64_t since_ms, uint32_t days, uint64_t day_ms)
{
    uint64_t end = since_ms + days * day_ms;
    return (end + day_ms - 1) / day_ms * day_ms;
}

static bool has_tag(const struct lifecycle_version *version, const struct s3_tag *tag)
{
    for (size_t i = 0; i < version->tag_count; i++) {
        if (slice_equal(version->tags[i].key, tag->key) && slice_equal(version->tags[i].value, tag->value)) {
            return true;
        }
    }
    return false;
}

/* A delete marker has neither size nor tags: a filter that asks for them is not about it. */
static bool fits(const struct lifecycle_rule *rule, const struct lifecycle_version *version)
{
    bool fits = slice_starts(version->key, rule->prefix) && !(version->is_marker && (rule->has_sizes || rule->tag_count > 0)) &&
                (!rule->has_larger || version->size > rule->larger_than) && version->size < rule->smaller_than;
    for (size_t i = 0; i < rule->tag_count && fits; i++) {
        fits = has_tag(version, &rule->tags[i]);
    }
    return fits;
}

/* False: this rule does nothing with such a version. */
static bool rule_ends(const struct lifecycle_rule *rule, const struct lifecycle_version *version, uint64_t day_ms, uint64_t *ret_due_ms)
{
    if (!version->is_current) {
        *ret_due_ms = rule->noncurrent_days > 0 ? due_ms(version->since_ms, rule->noncurrent_days, day_ms) : version->since_ms;
        return (rule->noncurrent_days > 0 || rule->noncurrent_newer > 0) && version->newer >= rule->noncurrent_newer;
    }
    if (version->is_marker && rule->drops_markers) {
        *ret_due_ms = version->since_ms;
        return true;
    }
    *ret_due_ms = rule->days > 0 ? due_ms(version->since_ms, rule->days, day_ms) : rule->date_ms;
    return rule->days > 0 || rule->date_ms > 0;
}

struct lifecycle_end lifecycle_of_version(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t day_ms)
{
    struct lifecycle_end end = { .act = LIFECYCLE_KEEP };
    if (version->is_current && version->is_marker && !version->is_alone) {
        return end; /* it hides something */
    }
    for (size_t i = 0; i < rules->count; i++) {
        uint64_t due;
        if (fits(&rules->rules[i], version) && rule_ends(&rules->rules[i], version, day_ms, &due) &&
            (end.rule == NULL || due < end.due_ms)) {
            end.rule = &rules->rules[i];
            end.due_ms = due;
        }
    }
    if (end.rule != NULL) {
        end.act = !version->is_current ? LIFECYCLE_DROP : version->is_marker ? LIFECYCLE_DROP_MARKER : LIFECYCLE_EXPIRE;
    }
    return end;
}

/* From 1 on, the colder the higher; 0: a class of the operator's, which has no place among these. */
static unsigned coldness(struct slice name)
{
    static const char *const names[] = { "", "STANDARD_IA", "INTELLIGENT_TIERING", "ONEZONE_IA", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE" };
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_equal_str(name, names[i])) {
            return i + 1;
        }
    }
    return 0;
}

enum lifecycle_depth lifecycle_depth_of(const struct storage_classes *classes, struct slice name)
{
    const struct storage_class *class = classes != NULL ? storage_classes_find(classes, name) : NULL;
    if (!storage_class_is_remote(class)) {
        return LIFECYCLE_LOCAL;
    }
    return class->tier.is_archival ? LIFECYCLE_ARCHIVED : LIFECYCLE_REMOTE;
}

static bool is_overtaken(const struct s3_xml_node *rule, const struct lifecycle_transition *late, const struct storage_classes *classes)
{
    for (const struct s3_xml_node *node = rule->child; node != NULL; node = node->next) {
        struct lifecycle_transition early;
        if (transition_read(node, &early) && early.of_noncurrent == late->of_noncurrent && early.days <= late->days &&
            early.date_ms <= late->date_ms && early.newer <= late->newer &&
            lifecycle_depth_of(classes, early.storage_class) > lifecycle_depth_of(classes, late->storage_class)) {
            return true;
        }
    }
    return false;
}

struct slice lifecycle_unreachable_class(const struct s3_xml_node *root, const struct storage_classes *classes)
{
    for (const struct s3_xml_node *rule = root->child; rule != NULL; rule = rule->next) {
        for (const struct s3_xml_node *node = rule->child; node != NULL; node = node->next) {
            struct lifecycle_transition transition;
            if (transition_read(node, &transition) && is_overtaken(rule, &transition, classes)) {
                return transition.storage_class;
            }
        }
    }
    return SLICE_EMPTY;
}

static bool transition_is_for(const struct lifecycle_rules *rules, const struct lifecycle_rule *rule,
                              const struct lifecycle_transition *transition, const struct lifecycle_version *version)
{
    bool any_size = rule->has_sizes || (rules->moves_small && coldness(transition->storage_class) >= coldness(slice_str("GLACIER")));
    return transition->of_noncurrent != version->is_current && version->newer >= transition->newer &&
           (any_size || version->size >= LIFECYCLE_MOVE_BYTES_MIN);
}

/* The deeper one. Otherwise, of S3's classes the colder one; where one is the operator's, that whose time came later. */
static bool goes_before(const struct lifecycle_rules *rules, const struct lifecycle_end *move, const struct lifecycle_end *other)
{
    const enum lifecycle_depth depth = lifecycle_depth_of(rules->classes, move->storage_class);
    const enum lifecycle_depth other_depth = lifecycle_depth_of(rules->classes, other->storage_class);
    if (depth != other_depth) {
        return depth > other_depth;
    }
    unsigned cold = coldness(move->storage_class), other_cold = coldness(other->storage_class);
    return cold > 0 && other_cold > 0 ? cold > other_cold : move->due_ms > other->due_ms;
}

/* A version may have the name of a remote class and still be local, if it is older than the tier. */
static bool has_reached(const struct lifecycle_rules *rules, const struct lifecycle_version *version, struct slice class)
{
    const enum lifecycle_depth depth = lifecycle_depth_of(rules->classes, class);
    if (slice_equal(class, version->storage_class)) {
        return depth == LIFECYCLE_LOCAL || version->depth != LIFECYCLE_LOCAL;
    }
    if (depth != version->depth) {
        return version->depth > depth;
    }
    return coldness(class) > 0 && coldness(version->storage_class) > coldness(class);
}

static struct lifecycle_end move_of(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t now_ms,
                                    uint64_t day_ms)
{
    struct lifecycle_end best = { .act = LIFECYCLE_KEEP };
    for (size_t i = 0; i < rules->count; i++) {
        const struct lifecycle_rule *rule = &rules->rules[i];
        for (size_t t = 0; t < rule->transition_count && fits(rule, version); t++) {
            const struct lifecycle_transition *transition = &rule->transitions[t];
            uint64_t due = transition->date_ms > 0 ? transition->date_ms : due_ms(version->since_ms, transition->days, day_ms);
            const struct lifecycle_end move = { LIFECYCLE_MOVE, due, rule, transition->storage_class };
            if (due <= now_ms && transition_is_for(rules, rule, transition, version) &&
                (best.rule == NULL || goes_before(rules, &move, &best))) {
                best = move;
            }
        }
    }
    return has_reached(rules, version, best.storage_class) ? (struct lifecycle_end){ .act = LIFECYCLE_KEEP } : best;
}

uint32_t lifecycle_purging_rule(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t now_ms,
                                uint64_t day_ms)
{
    if (!version->is_current) {
        return version->purged_by <= rules->count ? version->purged_by : 0;
    }
    for (uint32_t i = 0; i < rules->count && !version->is_marker; i++) {
        const struct lifecycle_rule *rule = &rules->rules[i];
        if (rule->purges && fits(rule, version) && due_ms(version->since_ms, rule->days, day_ms) <= now_ms) {
            return i + 1;
        }
    }
    return 0;
}

/* The current version goes last, in a later pass, so that an older one never becomes current again. */
static struct lifecycle_end purge_of(const struct lifecycle_rule *rule, const struct lifecycle_version *version, uint64_t day_ms)
{
    if (version->is_current && !version->is_alone) {
        return (struct lifecycle_end){ .act = LIFECYCLE_KEEP };
    }
    return (struct lifecycle_end){ .act = version->is_current ? LIFECYCLE_DROP_LAST : LIFECYCLE_DROP,
                                   .due_ms = due_ms(version->since_ms, rule->days, day_ms),
                                   .rule = rule };
}

struct lifecycle_end lifecycle_due(const struct lifecycle_rules *rules, const struct lifecycle_version *version, uint64_t now_ms,
                                   uint64_t day_ms)
{
    const uint32_t purging = lifecycle_purging_rule(rules, version, now_ms, day_ms);
    if (purging > 0) {
        return purge_of(&rules->rules[purging - 1], version, day_ms);
    }
    struct lifecycle_end end = lifecycle_of_version(rules, version, day_ms);
    if (end.act != LIFECYCLE_KEEP && end.due_ms <= now_ms) {
        return end;
    }
    return rules->moves && !version->is_marker ? move_of(rules, version, now_ms, day_ms) : (struct lifecycle_end){ .act = LIFECYCLE_KEEP };
}

const struct lifecycle_rule *lifecycle_of_upload(const struct lifecycle_rules *rules, struct slice key, uint64_t initiated_ms,
                                                 uint64_t day_ms, uint64_t *ret_due_ms)
{
    const struct lifecycle_rule *first = NULL;
    for (size_t i = 0; i < rules->count; i++) {
        const struct lifecycle_rule *rule = &rules->rules[i];
        if (rule->abort_days > 0 && slice_starts(key, rule->prefix) && (first == NULL || rule->abort_days < first->abort_days)) {
            first = rule;
        }
    }
    *ret_due_ms = first != NULL ? due_ms(initiated_ms, first->abort_days, day_ms) : 0;
    return first;
}
