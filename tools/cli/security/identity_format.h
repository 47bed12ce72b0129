/* identity_format - users, keys, policies, groups and roles as text for a person. */
#ifndef TOOLS_CLI_SECURITY_IDENTITY_FORMAT_H
#define TOOLS_CLI_SECURITY_IDENTITY_FORMAT_H

#include <jansson.h>

void format_users(const json_t *json);
void format_user(const json_t *json);
void format_user_created(const json_t *json);
void format_user_state(const json_t *json);
void format_keys(const json_t *json);
void format_key_created(const json_t *json);
void format_key_shown(const json_t *json);
void format_policies(const json_t *json);
void format_policy(const json_t *json);
void format_groups(const json_t *json);
void format_roles(const json_t *json);
void format_role(const json_t *json);

#endif
