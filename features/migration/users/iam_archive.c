#include "features/migration/users/iam_archive.h"

#include "common/base/mem.h"
#include "common/base/typed_text.h"
#include "features/migration/users/zip_reader.h"
#include "gateway/access/identity_record.h"

#include <ctype.h>

#define NOT_AN_ARCHIVE "cannot read this as an archive of 'mc admin cluster iam export'"

struct archive_budget {
    size_t text_bytes, value_count;
};

const char *iam_archive_file_name(enum iam_file file)
{
    static const char *const names[IAM_FILE_COUNT] = { "policies.json",      "users.json",          "groups.json",          "svcaccts.json",
                                                       "user_mappings.json", "group_mappings.json", "stsuser_mappings.json" };
    return names[file];
}

json_t *iam_archive_entry(const struct iam_archive *archive, enum iam_file file, const char *name)
{
    return json_object_get(archive->files[file], name);
}

const char *iam_archive_text(const json_t *entry, const char *member)
{
    const char *text = json_string_value(json_object_get(entry, member));
    return text != NULL ? text : "";
}

static const char *name_fold(const char *name, char folded[IAM_ARCHIVE_NAME_BYTES_MAX + 1])
{
    const size_t len = strnlen(name, IAM_ARCHIVE_NAME_BYTES_MAX);
    for (size_t i = 0; i < len; i++) {
        folded[i] = (char)tolower((unsigned char)name[i]);
    }
    folded[len] = '\0';
    return folded;
}

const char *iam_archive_spelling(const struct iam_archive *archive, enum iam_file file, const char *name)
{
    char folded[IAM_ARCHIVE_NAME_BYTES_MAX + 1];
    return json_string_value(json_object_get(archive->spellings[file], name_fold(name, folded)));
}

/* ---- indexes ---- */

static bool index_add(json_t *index, const json_t *owner, json_t *name)
{
    const char *owner_name = json_string_value(owner);
    if (owner_name == NULL || json_string_length(owner) > IAM_ARCHIVE_NAME_BYTES_MAX) {
        return false;
    }
    if (json_object_get(index, owner_name) == NULL) {
        (void)json_object_set_new(index, owner_name, json_array());
    }
    json_t *names = json_object_get(index, owner_name);
    const bool is_repeated = json_array_size(names) > 0 && json_array_get(names, json_array_size(names) - 1) == name;
    return is_repeated || json_array_append(names, name) == 0;
}

static bool group_index(struct iam_archive *archive, json_t *name, const json_t *group)
{
    const json_t *members = json_object_get(group, "members");
    for (size_t i = 0; i < json_array_size(members); i++) {
        if (!index_add(archive->groups_by_user, json_array_get(members, i), name)) {
            return false;
        }
    }
    return json_is_array(members) || json_is_null(members);
}

static bool mapping_index(struct iam_archive *archive, json_t *mapping)
{
    json_t *policies = json_object();
    for (const char *rest = iam_archive_text(mapping, "policy"); *rest != '\0'; rest += strspn(rest, ",")) {
        const size_t len = strcspn(rest, ",");
        const struct slice name = typed_text_trim(slice_of(rest, len));
        if (name.len > 0) {
            (void)json_object_setn_new(policies, (const char *)name.data, name.len, json_true());
        }
        rest += len;
    }
    (void)json_object_update(archive->mapped_policies, policies);
    (void)json_object_set_new(mapping, "policies", policies);
    return json_is_string(json_object_get(mapping, "policy"));
}

/* False: the entry is malformed. */
static bool entry_index(struct iam_archive *archive, enum iam_file file, json_t *name, json_t *entry)
{
    char folded[IAM_ARCHIVE_NAME_BYTES_MAX + 1];
    if (!json_is_object(entry) || json_string_length(name) > IAM_ARCHIVE_NAME_BYTES_MAX) {
        return false;
    }
    if (iam_archive_spelling(archive, file, json_string_value(name)) == NULL) {
        (void)json_object_set(archive->spellings[file], name_fold(json_string_value(name), folded), name);
    }
    if (file == IAM_FILE_GROUPS) {
        return group_index(archive, name, entry);
    }
    if (file == IAM_FILE_KEYS) {
        return index_add(archive->keys_by_parent, json_object_get(entry, "parent"), name);
    }
    return file < IAM_FILE_USER_MAPPINGS || mapping_index(archive, entry);
}

static enum errc file_index(struct iam_archive *archive, enum iam_file file, struct error *e)
{
    const char *name;
    json_t *entry;
    size_t number = 1;
    archive->spellings[file] = json_object();
    json_object_foreach(archive->files[file], name, entry)
    {
        json_t *shared_name = json_string(name);
        const bool is_valid = entry_index(archive, file, shared_name, entry);
        json_decref(shared_name);
        if (!is_valid) {
            return error_set(e, ERRC_INVALID, "entry %zu of %s does not have the form that MinIO exports", number,
                             iam_archive_file_name(file));
        }
        number++;
    }
    return ERRC_OK;
}

static void single_keys_index(struct iam_archive *archive)
{
    const char *parent;
    json_t *names;
    void *next;
    archive->single_keys = json_object();
    json_object_foreach_safe(archive->keys_by_parent, next, parent, names)
    {
        if (json_array_size(names) <= IDENTITY_KEYS_MAX || iam_archive_entry(archive, IAM_FILE_USERS, parent) != NULL) {
            continue;
        }
        for (size_t i = 0; i < json_array_size(names); i++) {
            (void)json_object_set_new(archive->single_keys, json_string_value(json_array_get(names, i)), json_true());
        }
        (void)json_object_del(archive->keys_by_parent, parent);
    }
}

/* ---- files ---- */

/* An upper bound, because it also counts inside strings. */
static size_t values_count(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.len; i++) {
        count += text.data[i] == ',' || text.data[i] == '{' || text.data[i] == '[';
    }
    return count;
}

static enum errc file_parse(const char *name, struct slice text, struct archive_budget *left, json_t **ret_json, struct error *e)
{
    const size_t value_count = values_count(text);
    if (value_count > left->value_count) {
        return error_set(e, ERRC_LIMIT, "%s has too many values", name);
    }
    left->value_count -= value_count;
    left->text_bytes -= text.len;
    json_error_t flaw; /* its text quotes the input, which may be a secret */
    *ret_json = json_loadb(text.len > 0 ? (const char *)text.data : "", text.len, JSON_REJECT_DUPLICATES, &flaw);
    if (*ret_json == NULL) {
        return error_set(e, ERRC_INVALID, "%s %s (line %d, column %d)", name,
                         json_error_code(&flaw) == json_error_duplicate_key ? "has a name twice" : "is not valid JSON in UTF-8", flaw.line,
                         flaw.column);
    }
    return json_is_object(*ret_json) ? ERRC_OK : error_set(e, ERRC_INVALID, "%s is not a JSON object", name);
}

static enum errc file_read(struct iam_archive *archive, enum iam_file file, struct slice zip, struct archive_budget *left, struct error *e)
{
    const char *name = iam_archive_file_name(file);
    struct enc text = ENC_INIT;
    enum errc rc = zip_reader_unpack(zip, name, left->text_bytes, &text, e);
    if (rc == ERRC_OK) {
        rc = file_parse(name, typed_text_skip_mark(enc_slice(&text)), left, &archive->files[file], e);
    }
    if (text.len > 0) {
        mem_wipe(text.data, text.len);
    }
    enc_free(&text);
    return rc;
}

enum errc iam_archive_index(struct iam_archive *archive, struct error *e)
{
    archive->groups_by_user = json_object();
    archive->keys_by_parent = json_object();
    archive->mapped_policies = json_object();
    for (enum iam_file file = 0; file < IAM_FILE_COUNT; file++) {
        if (file_index(archive, file, e) != ERRC_OK) {
            return ERRC_INVALID;
        }
    }
    single_keys_index(archive);
    return ERRC_OK;
}

enum errc iam_archive_open(struct iam_archive *archive, struct slice zip, struct error *e)
{
    struct archive_budget left = { IAM_ARCHIVE_TEXT_BYTES_MAX, IAM_ARCHIVE_VALUES_MAX };
    *archive = (struct iam_archive){ .files = { NULL } };
    for (enum iam_file file = 0; file < IAM_FILE_COUNT; file++) {
        const enum errc rc = file_read(archive, file, zip, &left, e);
        if (rc == ERRC_NOT_FOUND && file == IAM_FILE_EXTERNAL_MAPPINGS) {
            error_clear(e);
        } else if (rc == ERRC_LIMIT) {
            return error_wrap(e, "an archive can unpack to at most %u MiB and %u JSON values", IAM_ARCHIVE_TEXT_BYTES_MAX >> 20,
                              IAM_ARCHIVE_VALUES_MAX);
        } else if (rc != ERRC_OK) {
            return error_wrap(e, NOT_AN_ARCHIVE);
        }
    }
    return iam_archive_index(archive, e) == ERRC_OK ? ERRC_OK : error_wrap(e, NOT_AN_ARCHIVE);
}

void iam_archive_close(struct iam_archive *archive)
{
    for (enum iam_file file = 0; file < IAM_FILE_COUNT; file++) {
        json_decref(archive->files[file]);
        json_decref(archive->spellings[file]);
    }
    json_decref(archive->groups_by_user);
    json_decref(archive->keys_by_parent);
    json_decref(archive->single_keys);
    json_decref(archive->mapped_policies);
}
