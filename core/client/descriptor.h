/* descriptor.h -- keeps the library's descriptors above 2.
 *
 * A program may start with its standard descriptors closed, and later reopen them or write to
 * them. The library must therefore never use 0, 1 or 2. */
#ifndef CORE_CLIENT_DESCRIPTOR_H
#define CORE_CLIENT_DESCRIPTOR_H

/* Moves `fd` to a number above 2, with close-on-exec. Returns -1 with errno if `fd` is -1 or no
 * number is free. */
int fd_above_standard(int fd);

#endif
