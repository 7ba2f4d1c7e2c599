/* pem.h -- recognizes files that people use in place of PEM by mistake. Pure. */
#ifndef CORE_BASE_PEM_H
#define CORE_BASE_PEM_H

#include "core/base/bytes.h"

/* The file's format and how to convert it, as a constant message; NULL: it may be PEM. */
const char *pem_wrong_format(struct bytes file);

#endif
