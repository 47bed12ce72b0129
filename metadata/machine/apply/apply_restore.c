#include "metadata/machine/machine_state.h"

enum errc apply_version_restore(struct apply *a, const struct meta_version_restore *cmd)
{
    (void)cmd;
    apply_outcome(a, META_INVALID);
    return ERRC_OK;
}
