#include "kms/kms_fault.h"

#include <stdarg.h>
#include <stdio.h>

static const struct kms_trouble_names names[KMS_TROUBLES] = {
    [KMS_FINE] = { NULL, 200, KEY_OK },
    [KMS_INVALID] = { "ValidationException", 400, KEY_WRONG_USAGE },
    [KMS_UNSUPPORTED] = { "UnsupportedOperationException", 409, KEY_WRONG_USAGE },
    [KMS_NOT_FOUND] = { "NotFoundException", 404, KEY_NOT_FOUND },
    [KMS_EXISTS] = { "AlreadyExistsException", 409, KEY_WRONG_USAGE },
    [KMS_TOO_MANY] = { "LimitExceededException", 409, KEY_WRONG_USAGE },
    [KMS_DENIED] = { "AccessDeniedException", 409, KEY_DENIED },
    [KMS_DISABLED] = { "DisabledException", 409, KEY_DISABLED },
    [KMS_WRONG_STATE] = { "KMSInvalidStateException", 409, KEY_PENDING_DELETION },
    [KMS_WRONG_USAGE] = { "InvalidKeyUsageException", 400, KEY_WRONG_USAGE },
    [KMS_WRONG_KEY] = { "IncorrectKeyException", 400, KEY_DAMAGED },
    [KMS_DAMAGED] = { "InvalidCiphertextException", 400, KEY_DAMAGED },
    [KMS_BAD_POLICY] = { "MalformedPolicyDocumentException", 400, KEY_WRONG_USAGE },
    [KMS_BAD_ALIAS] = { "InvalidAliasNameException", 400, KEY_NOT_FOUND },
    [KMS_BAD_TAG] = { "TagException", 400, KEY_WRONG_USAGE },
    [KMS_DRY_RUN] = { "DryRunOperationException", 400, KEY_WRONG_USAGE },
    [KMS_TOO_EARLY] = { "UnsupportedOperationException", 409, KEY_TOO_EARLY },
    [KMS_UNAVAILABLE] = { "KeyUnavailableException", 503, KEY_UNAVAILABLE },
};

const struct kms_trouble_names *kms_trouble_names(enum kms_trouble trouble)
{
    return &names[trouble];
}

bool kms_fail(struct kms_fault *fault, enum kms_trouble trouble, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(fault->message, sizeof(fault->message), format, arguments); /* a long one is cut off */
    va_end(arguments);
    for (char *at = fault->message; *at != '\0'; at++) { /* what clients and services have said goes into JSON, XML and the log */
        *at = *at >= ' ' && *at <= '~' ? *at : '?';
    }
    fault->trouble = trouble;
    return false;
}

bool kms_fail_early(struct kms_fault *fault)
{
    return kms_fail(fault, KMS_TOO_EARLY,
                    "Encryption begins when every process of the cluster runs 0.9.0 or later: see 'cairn node list'.");
}
