/* host_contents.h -- the text of the files that a bundle becomes on its host. */
#ifndef CLI_DEPLOY_HOST_CONTENTS_H
#define CLI_DEPLOY_HOST_CONTENTS_H

#include "cli/deploy/bundle.h"

void host_put_pem(struct buf *text, const struct host_bundle *b);
void host_put_config(struct buf *text, const struct host_bundle *b);
void host_put_backup_config(struct buf *text, const struct host_bundle *b);
void host_put_job_env(struct buf *text, const struct host_bundle *b);
void host_put_server_dropin(struct buf *text, const struct host_bundle *b);
void host_put_job_dropin(struct buf *text, const struct host_bundle *b);
void host_put_timer_dropin(struct buf *text, const struct host_bundle *b);

/* True if nobody has changed the text since host_put_config() wrote it. */
bool host_config_is_unedited(struct bytes text);

#endif
