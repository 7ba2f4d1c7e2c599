/* page.h -- serves the admin page, which is compiled in from page/. The page loads no
 * external resources. It runs only its own script, so displayed names cannot inject code. */
#ifndef CORE_SERVER_ADMIN_PAGE_H
#define CORE_SERVER_ADMIN_PAGE_H

#include "core/server/clients/http/message.h"

void page_answer(struct http_reply *reply);

#endif
