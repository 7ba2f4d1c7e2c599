/* program.h -- runs another program and waits for it. */
#ifndef CLI_COMMON_PROGRAM_H
#define CLI_COMMON_PROGRAM_H

enum { PROGRAM_MISSING = -1 };

/* Returns the program's exit status, or PROGRAM_MISSING if it cannot be run. Its output goes
 * to standard error. `words` ends with NULL. */
int program_run(const char *const *words);

/* The path of tidelockd. It prefers the one beside this program, because sudo may leave that out of PATH. */
const char *program_of_server(void);
/* The path of `name`, relative to this program's directory; or NULL if no program is there. The next
 * call overwrites the result. */
const char *program_beside(const char *name);

#define PROGRAM_RUN(...) program_run((const char *const[]){ __VA_ARGS__, NULL })

#endif
