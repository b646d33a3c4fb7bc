"""The seed of this run, and a generator that starts from it."""
import os
import random

SEED = int(os.environ.get("RAFTKIT_SEED") or 1)
RANDOM = random.Random(SEED)
