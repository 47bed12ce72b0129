#include "gateway/s3/minio_extensions.h"

enum extension_place { PLACE_PARAMETER, PLACE_HEADER, PLACE_SWITCH };
enum extension_scope { SCOPE_ALWAYS, SCOPE_NEVER, SCOPE_SNOWBALL, SCOPE_DELETE_BUCKET };

static const struct extension {
    enum extension_place place;
    enum extension_scope scope;
    struct slice name;
    const char *text;
} extensions[] = {
#define EXTENSION(place, name, scope, text) { PLACE_##place, SCOPE_##scope, { (const uint8_t *)(name), sizeof(name) - 1 }, text },
#include "gateway/s3/minio_extensions.def"
#undef EXTENSION
};

bool minio_extensions_is_on(const struct s3_request *request, const char *header)
{
    struct slice value;
    return s3_value_get(request, header, &value) && s3_name_equal(value, "true");
}

bool minio_extensions_wants_metadata(const struct s3_request *request)
{
    const struct s3_param *param = s3_param_get(request, "metadata");
    return param != NULL && s3_name_equal(param->value, "true");
}

/* An archive that was stored whole has the snowball header among its metadata, and its replica must stay whole. */
static bool is_replica(const struct s3_request *request)
{
    return s3_header_count(request, S3_REPLICA_HEADER) > 0 || s3_header_count(request, S3_MIRROR_HEADER) > 0;
}

/* Whoever signs a URL means to allow one key, whatever metadata the uploader has asked for. */
bool minio_extensions_is_snowball(const struct s3_request *request)
{
    return request->operation == S3_OPERATION_PUT_OBJECT && minio_extensions_is_on(request, SNOWBALL_HEADER) && !request->is_presigned &&
           !is_replica(request);
}

static bool name_matches(struct slice pattern, struct slice name)
{
    if (pattern.data[pattern.len - 1] == '*' && name.len >= pattern.len - 1) {
        name.len = --pattern.len;
    }
    return s3_names_equal(pattern, name);
}

static bool is_accepted(const struct extension *extension, const struct s3_request *request, struct slice value)
{
    if (extension->place == PLACE_SWITCH && s3_name_equal(value, "false")) {
        return true;
    }
    switch (extension->scope) {
    case SCOPE_ALWAYS:
        return true;
    case SCOPE_SNOWBALL:
        return minio_extensions_is_snowball(request) || is_replica(request);
    case SCOPE_DELETE_BUCKET:
        return request->operation == S3_OPERATION_DELETE_BUCKET;
    case SCOPE_NEVER:
        break;
    }
    return false;
}

static const struct extension *extension_find(struct slice name, bool is_parameter)
{
    for (size_t i = 0; i < sizeof(extensions) / sizeof(extensions[0]); i++) {
        if ((extensions[i].place == PLACE_PARAMETER) == is_parameter && name_matches(extensions[i].name, name)) {
            return &extensions[i];
        }
    }
    return NULL;
}

static bool refuses(const struct s3_request *request, struct s3_header given, bool is_parameter, struct s3_error_info *err)
{
    const struct extension *extension = extension_find(given.name, is_parameter);
    if (extension == NULL || is_accepted(extension, request, given.value)) {
        return false;
    }
    (void)s3_fail(err, S3_ERROR_NOT_IMPLEMENTED, extension->text); /* returns the code that was given */
    s3_error_add(err, is_parameter ? "Parameter" : "Header", given.name);
    return true;
}

enum s3_error minio_extensions_check(const struct s3_request *request, struct s3_error_info *err)
{
    struct s3_header header;
    for (size_t cursor = 0; s3_value_next(request, &cursor, &header.name, &header.value);) {
        if (refuses(request, header, false, err)) {
            return S3_ERROR_NOT_IMPLEMENTED;
        }
    }
    /* The refused parameters belong to buckets. In an object's URL they are the application's own. */
    for (size_t i = 0; i < request->param_count && request->key.len == 0; i++) {
        if (refuses(request, (struct s3_header){ request->params[i].name, request->params[i].value }, true, err)) {
            return S3_ERROR_NOT_IMPLEMENTED;
        }
    }
    return S3_ERROR_NONE;
}
