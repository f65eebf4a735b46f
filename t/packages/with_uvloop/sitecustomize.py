"""Installs uvloop in each Python process that has this folder in its path."""

import warnings

with warnings.catch_warnings():
    # Python 3.14 has deprecated event loop policies.
    warnings.simplefilter("ignore", DeprecationWarning)
    import uvloop

    uvloop.install()
