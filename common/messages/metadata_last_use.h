/* metadata_last_use - the settings that say when keys and roles were last used (docs/formats/identities.md). */
#ifndef COMMON_MESSAGES_METADATA_LAST_USE_H
#define COMMON_MESSAGES_METADATA_LAST_USE_H

/* Their names begin so. Written from level 9 on; an empty value removes the row. */
#define META_SETTING_LAST_USE "last-use/"

#endif
