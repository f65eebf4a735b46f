
/* See string.h. */

#include_next <stdlib.h>

#include "keep_const.h"

#undef bsearch

#define bsearch(key, p, n, size, compare)                                     \
    keep_const(p, const void *, bsearch(key, p, n, size, compare))
