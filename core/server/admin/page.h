/* page.h -- the admin page: page.html, compiled in. It loads no external resources, and
 * runs only its own script, whatever the displayed names contain. */
#ifndef CORE_SERVER_ADMIN_PAGE_H
#define CORE_SERVER_ADMIN_PAGE_H

#include "core/server/admin/http.h"

void page_answer(struct http_reply *reply);

#endif
