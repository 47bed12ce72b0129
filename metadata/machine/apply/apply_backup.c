#include "metadata/machine/machine_state.h"

enum errc apply_backup_put(struct apply *a, const struct meta_backup_put *cmd)
{
    (void)cmd;
    apply_outcome(a, META_INVALID);
    return ERRC_OK;
}
