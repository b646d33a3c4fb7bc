/* A Promela model of the repair of a damaged log: the rules L2 to L4 in docs/protocol.md.
 *
 * check.py runs it, and defines these macros.
 *   TERMS, DAMAGES  the number of terms, and the number of entries that may be damaged
 *   MISTAKE_...     plants a mistake, and ONLY then names the one property to check
 *
 * There are three voters and three entries, and the membership is fixed. An election and the
 * delivery of one entry are single steps. L1 is assumed: a damaged log keeps its term, its vote and
 * the IDs of all entries.
 */

#include "reached.pml"

#define LENGTH 3
#define N 3
#define LOST 7
#define at(n, i) ((n) * LENGTH + (i) - 1)
#define id_at(n, i) ((i) == 0 -> 0 : id[at(n, i)])

byte term_of[N], last[N], commit[N], base[N];
bool leads[N];
byte id[N * LENGTH];      /* the term of an entry */
byte content[N * LENGTH]; /* the term of the leader that wrote its command, or LOST */
byte match[N * N];        /* what a leader remembers of acknowledgements */
byte chosen[LENGTH + 1], decided_in[LENGTH + 1], damages;
hidden byte i, k, whole_n, whole_m;

/* These are the properties. spin names the variable of the one that fails. */
hidden byte commands_agree, leader_has_committed, keeps_acknowledged, keeps_committed;
#ifdef ONLY
#define CHECK(property, condition) ONLY = true; property = (condition); assert(ONLY)
#else
#define CHECK(property, condition) property = (condition); assert(property)
#endif

/* Finds the index before the first lost entry. */
inline intact(n, result) {
  result = 0;
  do :: result < last[n] && content[at(n, result + 1)] != LOST -> result++ :: else -> break od
}
inline cut(n, to) {
  do :: last[n] > to -> id[at(n, last[n])] = 0; content[at(n, last[n])] = 0; last[n]-- :: else -> break od
}
inline step_down(n) { leads[n] = false; match[n * N] = 0; match[n * N + 1] = 0; match[n * N + 2] = 0 }
inline append(n) { last[n]++; id[at(n, last[n])] = term_of[n]; content[at(n, last[n])] = term_of[n] }
inline apply_up_to(n, to) {
  do
  :: commit[n] < (to) ->
     commit[n]++;
     if
     :: chosen[commit[n]] == 0 -> chosen[commit[n]] = content[at(n, commit[n])]; decided_in[commit[n]] = term_of[n]
     :: else
     fi;
     CHECK(commands_agree, content[at(n, commit[n])] == chosen[commit[n]])
  :: else -> break
  od
}
/* Node n takes the state of node m, and keeps the rest of its log. */
inline take_state(n, m) {
  for (i : 1 .. commit[m]) { id[at(n, i)] = id[at(m, i)]; content[at(n, i)] = content[at(m, i)] }
  base[n] = commit[m];
  last[n] = (last[n] > base[n] -> last[n] : base[n]);
  commit[n] = (commit[n] > base[n] -> commit[n] : base[n])
}
#define is_whole(n) (content[at(n, 1)] != LOST && content[at(n, 2)] != LOST && content[at(n, 3)] != LOST)
#define is_newer(t1, i1, t2, i2) ((t1) > (t2) || ((t1) == (t2) && (i1) > (i2)))
#ifdef MISTAKE_NO_L3
#define has_same_id(n, m, e) true
#else
#define has_same_id(n, m, e) (id[at(m, e)] == id[at(n, e)])
#endif
#ifdef MISTAKE_NO_L2
#define may_vote(m) true
#else
#define may_vote(m) is_whole(m)
#endif

#define STEPS(n, m) \
  :: d_step { is_whole(n) && may_vote(m) && !leads[n] && term_of[n] < TERMS && term_of[m] < TERMS && last[n] < LENGTH -> \
       elect(n, m); skip } \
  :: d_step { leads[n] && term_of[m] <= term_of[n] && is_whole(m) -> replicate(n, m); skip } \
  :: d_step { !is_whole(n) -> fetch_entry(n, m); skip } \
  :: d_step { !is_whole(n) && is_whole(m) && commit[m] > 0 -> fetch_state(n, m); skip }
#define DAMAGE(n, e) \
  :: d_step { damages < DAMAGES && e > base[n] && e <= last[n] -> \
       damages++; content[at(n, e)] = LOST; step_down(n); commit[n] = (commit[n] < e -> commit[n] : e - 1) }
#define OWN_STEPS(n) \
  :: d_step { leads[n] && last[n] < LENGTH -> append(n) } \
  :: d_step { is_whole(n) && base[n] < commit[n] -> base[n] = commit[n] } \
  DAMAGE(n, 1) DAMAGE(n, 2) DAMAGE(n, 3)

inline elect(n, m) {
  intact(m, whole_m);
  if
  :: !is_newer(id_at(m, whole_m), whole_m, id_at(n, last[n]), last[n]) ->
     term_of[n] = (term_of[n] > term_of[m] -> term_of[n] : term_of[m]) + 1; term_of[m] = term_of[n];
     step_down(m); leads[n] = true;
     for (i : 1 .. LENGTH) {
       CHECK(leader_has_committed, chosen[i] == 0 || decided_in[i] > term_of[n] || (i <= last[n] && content[at(n, i)] == chosen[i]))
     }
     append(n)
  :: else
  fi
}

inline replicate(n, m) {
  if :: term_of[m] < term_of[n] -> term_of[m] = term_of[n]; step_down(m) :: else fi;
  /* A heartbeat that names an index beyond the log would cause a false verdict. */
  CHECK(keeps_acknowledged, match[n * N + m] <= last[m]);
  k = 0;
  do :: k < last[n] && k < last[m] && id[at(n, k + 1)] == id[at(m, k + 1)] -> k++ :: else -> break od;
  if
  :: k < base[n] ->
     CHECK(keeps_committed, commit[m] <= k);
     cut(m, k); take_state(m, n); k = base[m]
  :: k >= base[n] && k < last[n] ->
     CHECK(keeps_committed, commit[m] <= k);
     cut(m, k); k++; last[m] = k; id[at(m, k)] = id[at(n, k)]; content[at(m, k)] = content[at(n, k)]
  :: else
  fi;
  i = (commit[n] < k -> commit[n] : k); apply_up_to(m, i); /* The follower hears of the commit one step late. */
  match[n * N + m] = k;
  if :: k > 0 && id[at(n, k)] == term_of[n] -> apply_up_to(n, k) :: else fi
}

inline fetch_entry(n, m) {
  intact(n, whole_n); k = whole_n + 1;
  if
  :: k > base[m] && k <= last[m] && content[at(m, k)] != LOST && has_same_id(n, m, k) ->
     REACHED(true, entry_fetched);
     content[at(n, k)] = content[at(m, k)]
  :: else
  fi
}

inline fetch_state(n, m) {
  k = last[n];
  do :: content[at(n, k)] != LOST -> k-- :: else -> break od; /* the last lost entry */
  if
#ifdef MISTAKE_NO_L4
  :: true -> cut(n, 0); commit[n] = 0; take_state(n, m)
#else
  :: commit[m] <= last[n] && id[at(n, commit[m])] == id[at(m, commit[m])] ->
     if
     :: commit[m] >= k ->
#ifdef MISTAKE_L4_DROPS_TAIL
        i = commit[m]; cut(n, i); commit[n] = 0;
#endif
        REACHED(commit[m] < last[n], state_keeps_tail);
        take_state(n, m)
     :: else
     fi
  :: else ->
     if
     :: is_newer(id[at(m, commit[m])], commit[m], id[at(n, last[n])], last[n]) && commit[m] > commit[n] ->
        REACHED(true, state_replaces_log);
        cut(n, 0); take_state(n, m);
        term_of[n] = (term_of[n] > id[at(m, commit[m])] -> term_of[n] : id[at(m, commit[m])])
     :: else
     fi
#endif
  fi
}

active proctype group() {
end:
  do
  STEPS(0, 1) STEPS(0, 2) STEPS(1, 0) STEPS(1, 2) STEPS(2, 0) STEPS(2, 1)
  OWN_STEPS(0) OWN_STEPS(1) OWN_STEPS(2)
  od
}
