"""On the path of the Python processes of the session that the tests share.

PySpark's daemons import here, once, what each fork of them would import; and the collection that
PySpark runs after each task then has little to look at. The sessions of drivers.py do without.
"""

from __future__ import annotations

import gc
import sys
from importlib import import_module
from importlib.util import find_spec

if "pyspark.daemon" in sys.orig_argv:
    for name in (sys.orig_argv[-1], "pandas", "pgbaton.spark"):
        import_module(name)
    if find_spec("pyspark.sql.conversion"):
        import_module("pyspark.sql.conversion")
    gc.freeze()
