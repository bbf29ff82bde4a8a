"""The process of a queue's own code. Reads a pickled Trial from stdin.

With the argument `fill` it enqueues the backlog. With `work` it runs the worker and prints its
Calls as JSON.
"""

import json
import os
import pickle
import sys

from . import system
from .base import Trial

trial: Trial = pickle.load(sys.stdin.buffer)  # noqa: S301 (written by the parent process)
if sys.argv[1] == "fill":
    system(trial.cell.system).fill(trial.dsn, trial.cell.backlog)
else:
    print(json.dumps(system(trial.cell.system).work(trial)._asdict()), flush=True)
os._exit(0)  # without waiting for the threads of DBOS
