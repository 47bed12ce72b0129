#include "features/kms/kms_fault.h"

#include <stdarg.h>
#include <stdio.h>

static const struct kms_trouble_names names[KMS_TROUBLES] = {
    [KMS_FINE] = { NULL, ERRC_OK, KEY_OK },
    [KMS_INVALID] = { "ValidationException", ERRC_INVALID, KEY_WRONG_USAGE },
    [KMS_UNSUPPORTED] = { "UnsupportedOperationException", ERRC_CONFLICT, KEY_WRONG_USAGE },
    [KMS_NOT_FOUND] = { "NotFoundException", ERRC_NOT_FOUND, KEY_NOT_FOUND },
    [KMS_EXISTS] = { "AlreadyExistsException", ERRC_CONFLICT, KEY_WRONG_USAGE },
    [KMS_TOO_MANY] = { "LimitExceededException", ERRC_CONFLICT, KEY_WRONG_USAGE },
    [KMS_DENIED] = { "AccessDeniedException", ERRC_CONFLICT, KEY_DENIED },
    [KMS_DISABLED] = { "DisabledException", ERRC_CONFLICT, KEY_DISABLED },
    [KMS_WRONG_STATE] = { "KMSInvalidStateException", ERRC_CONFLICT, KEY_PENDING_DELETION },
    [KMS_WRONG_USAGE] = { "InvalidKeyUsageException", ERRC_INVALID, KEY_WRONG_USAGE },
    [KMS_WRONG_KEY] = { "IncorrectKeyException", ERRC_INVALID, KEY_DAMAGED },
    [KMS_DAMAGED] = { "InvalidCiphertextException", ERRC_INVALID, KEY_DAMAGED },
    [KMS_BAD_POLICY] = { "MalformedPolicyDocumentException", ERRC_INVALID, KEY_WRONG_USAGE },
    [KMS_POLICY_CHANGED] = { "PreconditionFailedException", ERRC_CONFLICT, KEY_WRONG_USAGE },
    [KMS_BAD_ALIAS] = { "InvalidAliasNameException", ERRC_INVALID, KEY_NOT_FOUND },
    [KMS_BAD_TAG] = { "TagException", ERRC_INVALID, KEY_WRONG_USAGE },
    [KMS_DRY_RUN] = { "DryRunOperationException", ERRC_INVALID, KEY_WRONG_USAGE },
    [KMS_TOO_EARLY] = { "UnsupportedOperationException", ERRC_CONFLICT, KEY_TOO_EARLY },
    [KMS_UNAVAILABLE] = { "KeyUnavailableException", ERRC_UNAVAILABLE, KEY_UNAVAILABLE },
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
                    "Encryption is available once every process of the cluster runs 0.9.0 or later: see 'cairn node list'.");
}
