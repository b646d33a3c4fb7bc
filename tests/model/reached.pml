/* Tells check.py that the search has reached a situation. */
#define REACHED(condition, name) \
  if \
  :: condition -> c_code { static int seen; if (!seen) { seen = 1; puts("reached " #name); } } \
  :: else \
  fi
