/* The digest by which a command says that a version must still be as its sender saw it. */
#include "common/base/digest.h"
#include "common/messages/metadata_messages.h"

void meta_version_digest(const struct meta_attributes *attributes, const struct meta_body *body,
                         uint8_t ret_digest[META_VERSION_DIGEST_BYTES])
{
    struct enc text = ENC_INIT;
    enc_bytes(&text, attributes->tags);
    enc_bytes(&text, attributes->acl);
    enc_bytes(&text, body->user_metadata);
    sha256_once(text.data, text.len, ret_digest);
    enc_free(&text);
}
