
/*
 * Imitates glibc 2.43, as on Ubuntu 26.04: these functions return a const
 * pointer for a const argument.  Delete this folder once a tested Debian has
 * that glibc.
 */

#include_next <string.h>

#include "keep_const.h"

#undef memchr
#undef strchr
#undef strpbrk
#undef strrchr
#undef strstr

#define memchr(p, c, n)  keep_const(p, const void *, memchr(p, c, n))
#define strchr(p, c)     keep_const(p, const char *, strchr(p, c))
#define strpbrk(p, set)  keep_const(p, const char *, strpbrk(p, set))
#define strrchr(p, c)    keep_const(p, const char *, strrchr(p, c))
#define strstr(p, part)  keep_const(p, const char *, strstr(p, part))
