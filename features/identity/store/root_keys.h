/* root_keys - the user of root's account that holds root's further access keys, since root has no record to keep them in. */
#ifndef FEATURES_IDENTITY_STORE_ROOT_KEYS_H
#define FEATURES_IDENTITY_STORE_ROOT_KEYS_H

#define ROOT_KEY_HOLDER "root-service-accounts" /* made with the first key */
#define ROOT_KEY_POLICY "readwrite"

#endif
