
/* The result of call, which is cast to type if p points to a const object. */

#define keep_const(p, type, call)                                             \
    __builtin_choose_expr(                                                    \
        __builtin_types_compatible_p(__typeof__(1 ? (p) : (void *) 8),        \
                                     const void *),                           \
        (type) (call), call)
