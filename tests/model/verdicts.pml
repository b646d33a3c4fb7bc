/* A Promela model of histories and verdicts: the rules H1 to H5 in docs/protocol.md.
 *
 * check.py runs it, and defines these macros. A set is a bit mask.
 *   FOUNDERS, STARTED  the first voters, and those of them that have the first entry
 *   ENTRIES            the number of entries in all histories together
 *   COPIES             how often a member starts on a directory other than its own
 *   RESTORE, WIPE, CLONE, FORCE  whether such a directory may come about in that way
 *   MISTAKE_...        plants a mistake, and ONLY then names the one property to check
 *   MISTAKE_RULES_0_5_0  selects the rules of release 0.5.0
 *
 * There are three members. Member n has its own directory n, and a copy n + 3. The entries of all
 * histories form a tree, and a log is a path from its root. An entry is appended, committed and
 * applied in one step, so the model needs no terms, and marks reveal every fork at its exact index.
 * A quorum has one or two members, so each step involves at most two directories.
 *
 * No step has to happen, so crashes and partitions need no steps. A member that stops is restarted
 * at once. Addresses, learners, verdicts without an accuser, withdrawals and the check of what a
 * duplicate had applied are left out. A forced cluster appends nothing after its first entry.
 */

#if ENTRIES > 7
#error "The model has room for 7 entries. Choose a smaller bound."
#endif

#define BIT(n) (1 << (n))
#define HAS(set, n) (((set) & BIT(n)) != 0)
#define INCLUDES(whole, part) (((part) & ~(whole)) == 0)
#define COUNT(members) (HAS(members, 0) + HAS(members, 1) + HAS(members, 2))
#define OWN_DIRECTORIES 7

#include "reached.pml"

mtype = { lost_entries, only_copy, outdated, other_directory, duplicate };

/* An entry describes the log that ends with it. Entry 0 stands for the empty log. */
typedef Entry {
  byte log;
  byte index;
  byte voters;
  byte stores /* the directory IDs that the log registers */
}

typedef Directory {
  byte last;
  byte store;    /* its directory ID, which an image shares with the original */
  mtype verdict;
  byte accuser;
  bool waits;    /* it has a verdict, and no peer has vouched since the start */
  byte floor;    /* the voucher's commit index */
  bool leads;
  byte match[3]  /* the index that each member has acknowledged to this leader */
}

Entry entry[ENTRIES + 1];
Directory dir[6];
byte entries, copies, running;
byte changes, forced; /* the entries that change the members, and those that force a cluster */
byte acknowledged[3]; /* the entries that any directory has acknowledged under each member ID */
hidden byte i, a, b, found, alerts;

#define ID(d) ((d) % 3)
#define TWIN(d) (((d) + 3) % 6)
#define LOG(d) entry[dir[d].last].log
#define INDEX(d) entry[dir[d].last].index
#define STORES(d) entry[dir[d].last].stores
#define VOTERS(d) entry[dir[d].last].voters
#define RUNS(d) HAS(running, d)
#define LISTS(d, p) HAS(VOTERS(d), ID(p))
#define IS_QUORUM(d, p) (LISTS(d, d) && LISTS(d, p) && (d == p -> 2 : 4) > COUNT(VOTERS(d)))
#define IS_ALONE(d) (VOTERS(d) == BIT(ID(d)))
#define EXTENDS(d, p) INCLUDES(LOG(d), LOG(p))
#define DIFFER(d, p) (!EXTENDS(d, p) && !EXTENDS(p, d))
#define CHANGED_SINCE_FORK(d, p) ((LOG(d) & ~LOG(p) & changes) != 0)

/* --- the rules. In each, d is a member and p is its peer. */

#define NEW_RULES (!MISTAKE_RULES_0_5_0)
#define SAME_CLUSTER(d, p) (((LOG(d) ^ LOG(p)) & forced) == 0 || MISTAKE_FORCED_KEEPS_ID)
#define CALLS(d, p) (ID(d) != ID(p) && LISTS(d, d) && LISTS(d, p) && SAME_CLUSTER(d, p))
#define REGISTERS(d, p) (HAS(STORES(d), p) || HAS(STORES(d), TWIN(p)))
#define REFUSES(d, p) (LISTS(d, p) && HAS(STORES(d), TWIN(dir[p].store)))
#define INSISTS(d) (dir[d].leads && NEW_RULES && !MISTAKE_NEVER_INSISTS)
#define GETS_IN(d, p) (CALLS(d, p) && (LISTS(p, d) || INDEX(d) > INDEX(p) || INSISTS(d)))
#define CONNECTED(d, p) ((GETS_IN(d, p) || GETS_IN(p, d)) && !REFUSES(d, p) && !REFUSES(p, d))

/* H2: a member takes entries only from a log that extends its own. */
#define CAN_FOLLOW(d, p) (d == p || (EXTENDS(p, d) && CONNECTED(d, p)))
#define VOTES_FOR(d, p) (!dir[d].waits && INDEX(p) >= dir[d].floor)

/* H4. A later report of a voucher replaces the floor. */
#define THIRD(d, p) ((6 - ID(d) - ID(p)) % 3)
#define ACCEPTS_TOO(q, d, p) (RUNS(q) && CALLS(d, q) && EXTENDS(p, q))
#define ALL_ACCEPT(d, p) (!LISTS(d, THIRD(d, p)) || ACCEPTS_TOO(THIRD(d, p), d, p) || ACCEPTS_TOO(THIRD(d, p) + 3, d, p))
#define MAY_VOUCH(d, p) \
  (NEW_RULES && (dir[d].waits || !MISTAKE_KEEPS_FIRST_FLOOR) && !(dir[p].waits && MISTAKE_ACCUSED_CANNOT_VOUCH) && \
   ((dir[d].accuser == ID(p) && dir[d].verdict != duplicate) || \
    (dir[d].verdict == lost_entries && dir[p].leads) || \
    (dir[d].verdict == duplicate && (dir[p].leads || !dir[d].waits || (ALL_ACCEPT(d, p) && !MISTAKE_DUPLICATE_NEEDS_LEADER))) || \
    (dir[d].verdict == only_copy && EXTENDS(p, d))))
#define VOUCHES(d, p) (dir[d].verdict != 0 && MAY_VOUCH(d, p) && !DIFFER(d, p) && CONNECTED(d, p))

#if MISTAKE_RULES_0_5_0
/* The random numbers of the marks may pick either side. */
#define IS_OUTDATED(d, p) (LISTS(d, p) && dir[p].leads && VOTERS(d) != VOTERS(p))
#else
#define IS_OUTDATED(d, p) (IS_ALONE(d) && CHANGED_SINCE_FORK(p, d) && (!CHANGED_SINCE_FORK(d, p) || MISTAKE_IGNORES_OWN_CHANGE))
#endif

/* H1 and H3: sets `found` to the verdict of d when it meets p, and `alerts` if d raises an alert. */
inline judge(d, p, has_leader) {
  found = 0;
  alerts = NEW_RULES;
  if
  :: CALLS(d, p) && REFUSES(p, d) ->
     found = (NEW_RULES && HAS(STORES(d), dir[d].store) && REGISTERS(d, p) -> 0 : other_directory)
  :: DIFFER(d, p) && CONNECTED(d, p) ->
     if
     :: has_leader && IS_OUTDATED(d, p) -> found = outdated
     :: !has_leader && dir[p].leads && VOTERS(d) == VOTERS(p) -> found = only_copy
     :: else
     fi
  :: else -> alerts = NEW_RULES && CALLS(d, p) && REFUSES(d, p) && !MISTAKE_REFUSES_SILENTLY
  fi
}

/* --- the steps */

inline step_down(d) {
  dir[d].leads = false;
  dir[d].match[0] = 0; dir[d].match[1] = 0; dir[d].match[2] = 0
}

inline restart(d) { step_down(d); dir[d].waits = dir[d].verdict != 0; dir[d].floor = 0 }
inline stop(d, reason, p) { dir[d].verdict = reason; dir[d].accuser = ID(p); restart(d) }
inline clear(d) { dir[d].verdict = 0; dir[d].accuser = 0; dir[d].floor = 0 }
inline switch_off(d) { running = running & ~BIT(d); restart(d) }

inline lift_if_caught_up(d) {
  if
  :: dir[d].verdict != 0 && INDEX(d) >= dir[d].floor -> REACHED(true, verdict_lifted); clear(d)
  :: else
  fi
}

inline append(d, members) {
  entries++;
  entry[entries].log = LOG(d) | BIT(entries);
  entry[entries].index = INDEX(d) + 1;
  entry[entries].voters = members;
  entry[entries].stores = STORES(d) | BIT(dir[d].store);
  changes = changes | (entry[entries].voters != VOTERS(d) -> BIT(entries) : 0);
  dir[d].last = entries
}

inline replicate(d, p) {
  if
  :: d != p -> step_down(p); dir[p].last = dir[d].last; dir[d].match[ID(p)] = INDEX(d)
  :: else
  fi;
  acknowledged[ID(p)] = acknowledged[ID(p)] | LOG(d);
  lift_if_caught_up(p)
}

/* An entry also registers the directories of the quorum that commits it. */
inline commit(d, p, members) {
  append(d, members);
  STORES(d) = STORES(d) | BIT(dir[p].store);
  acknowledged[ID(d)] = acknowledged[ID(d)] | LOG(d);
  replicate(d, p)
}

#define FINDS_LOSS(d, p) (dir[d].match[ID(p)] > INDEX(p))
#define CAN_COMMIT(d, p) (entries < ENTRIES && IS_QUORUM(d, p) && !FINDS_LOSS(d, p) && (LOG(d) & forced) == 0)

/* H5 does not restrict an election here, because the member that is ahead may be disconnected. */
inline lead(d, p) {
  if
  :: d_step { CAN_COMMIT(d, p) && (dir[d].leads || (VOTES_FOR(d, d) && VOTES_FOR(p, d))) ->
       dir[d].leads = true; commit(d, p, VOTERS(d)); skip }
  :: dir[d].leads && CAN_COMMIT(d, p) -> /* The leader adds or removes another member. */
     if :: choice = ID(d + 1) :: choice = ID(d + 2) fi;
     d_step { commit(d, p, VOTERS(d) ^ BIT(choice)); skip }
  :: d_step { dir[d].leads && !FINDS_LOSS(d, p) -> replicate(d, p); skip }
  :: d_step { FINDS_LOSS(d, p) -> stop(p, lost_entries, d) }
  :: d_step { step_down(d) }
  fi
}

/* A follower may or may not have a leader, and either of two processes may hold the address. */
inline meet(d, p) {
  if
  :: choice = dir[d].leads || INDEX(d) > 0
  :: !dir[d].leads && DIFFER(d, p)
  fi;
  d_step {
    judge(d, p, (choice && !dir[d].waits));
    REACHED(found == outdated, outdated);
    REACHED(found == only_copy, only_copy);
    REACHED(found == other_directory, other_directory);
    REACHED(found == 0 && alerts, alert_only);
    if
    :: found != 0 -> stop(d, found, p)
    :: found == 0 && VOUCHES(d, p) ->
       dir[p].match[ID(d)] = (dir[d].waits -> 0 : dir[p].match[ID(d)]);
       dir[d].waits = false; dir[d].floor = INDEX(p); lift_if_caught_up(d)
    :: else
    fi;
    skip
  }
}

/* The member starts on an empty directory, or on an image of any earlier state of its own. */
inline start_copy(own, copy) {
  copies++;
  running = running | BIT(copy);
  if
  :: WIPE -> dir[copy].store = copy; switch_off(own)
  :: RESTORE || CLONE || FORCE ->
     select (choice : 1 .. ENTRIES);
     dir[copy].last = (HAS(LOG(own), choice) -> choice : dir[own].last);
     dir[copy].store = own;
     if
     :: CLONE
     :: FORCE && entries < ENTRIES -> append(copy, BIT(own)); forced = forced | BIT(entries); switch_off(own)
     :: RESTORE -> switch_off(own)
     :: else -> switch_off(own)
     fi
  fi
}

inline give_back(own, copy) {
  clear(copy); switch_off(copy);
  dir[copy].last = 0; dir[copy].store = 0;
  running = running | BIT(own)
}

/* --- the properties. spin names the variable of the one that fails. */

hidden byte intact_quorum_serves, own_directories_start, sides_alert, stale_side_stops;
hidden byte newest, applies, votes, ballots, noticed;

/* Property 1. A quorum that has lost nothing can elect its longest log without help from outside,
 * and no other machine prevents that under H5. A member of it may have to restart first.
 * A directory has lost something if it lacks an entry that any copy has acknowledged under its ID.
 * The quorum must be of one history: a member whose log ends before a fork cannot tell the sides
 * apart, and belongs to the side that reaches it first. Nobody can tell whether a duplicate is intact. */
#define IS_INTACT(d) (INCLUDES(LOG(d), acknowledged[ID(d)]) && (LOG(d) & forced) == 0)
inline check_quorum(d, p) {
  if
  :: IS_INTACT(d) && IS_INTACT(p) && IS_QUORUM(d, p) && EXTENDS(d, p) && p != TWIN(d) &&
     dir[d].verdict != duplicate && dir[p].verdict != duplicate ->
     intact_quorum_serves = intact_quorum_serves && CAN_FOLLOW(p, d) &&
                            (VOTES_FOR(d, d) || VOUCHES(d, p)) && (VOTES_FOR(p, d) || VOUCHES(p, d));
     for (i : 0 .. 5) {
       intact_quorum_serves = intact_quorum_serves &&
                              !(NEW_RULES && RUNS(i) && INDEX(i) > INDEX(d) && EXTENDS(i, d) && CONNECTED(d, i))
     }
  :: else
  fi
}

/* Property 2. When all members are back on their own directories, each voter is free or finds a
 * voucher, and the longest log can be elected. That holds even if the copies have acknowledged
 * entries. It does not hold if an own directory has joined another history or has registered a
 * copy, if only a removed member has the longest log, or if an accuser is not a member of the
 * history that remains, or has lost the entries by which the two know each other. Those may need
 * an operator. */
#define RANK(d) (2 * INDEX(d) + LISTS(d, d))
inline check_return() {
  newest = (RANK(1) > RANK(0) -> 1 : 0);
  newest = (RANK(2) > RANK(newest) -> 2 : newest);
  applies = running == OWN_DIRECTORIES && INCLUDES(OWN_DIRECTORIES, STORES(newest)) && LISTS(newest, newest);
  ballots = 0;
  for (a : 0 .. 2) {
    b = dir[a].accuser;
    applies = applies && EXTENDS(newest, a) &&
              (dir[a].verdict == 0 || (LISTS(newest, b) && (IS_INTACT(b) || CALLS(a, b) || CALLS(b, a))));
    votes = VOTES_FOR(a, newest);
    for (b : 0 .. 2) { votes = votes || VOUCHES(a, b) }
    ballots = ballots | (votes && LISTS(newest, a) -> BIT(a) : 0)
  }
  own_directories_start = 2 * COUNT(ballots) > COUNT(VOTERS(newest));
  for (a : 0 .. 2) { /* An accuser may have to catch up before it knows the member. */
    b = dir[a].accuser;
    own_directories_start = own_directories_start &&
                            (!LISTS(newest, a) || !dir[a].waits || HAS(ballots, a) || (HAS(ballots, b) && MAY_VOUCH(a, b)))
  }
  own_directories_start = own_directories_start || !applies
}

/* Property 3. If a leader calls a member of another history, one of the two alerts or stops.
 * That member is provably stale if it leads alone, and only the caller's history has changed the members
 * since the fork. It then stops, unless one refuses the other's directory, so that no reports pass.
 * Sides that do not list each other never meet, and neither do a forced cluster and the old one. */
inline check_sides(d, p) {
  if
  :: dir[d].leads && DIFFER(d, p) && CALLS(d, p) ->
     judge(d, p, true);
     noticed = alerts || found != 0;
     judge(p, d, dir[p].leads);
     sides_alert = sides_alert && (noticed || alerts || found != 0);
     stale_side_stops = stale_side_stops && (found != 0 || !dir[p].leads || !IS_ALONE(p) || REFUSES(d, p) || REFUSES(p, d) ||
                                             !CHANGED_SINCE_FORK(d, p) || CHANGED_SINCE_FORK(p, d))
  :: else
  fi
}

/* This step changes nothing, so the search takes it exactly once in every state. */
inline check_properties() {
  intact_quorum_serves = true; own_directories_start = true; sides_alert = true; stale_side_stops = true;
  for (a : 0 .. 5) {
    for (b : 0 .. 5) {
      if
      :: RUNS(a) && RUNS(b) -> check_quorum(a, b); check_sides(a, b)
      :: else
      fi
    }
  }
  check_return();
#ifdef ONLY
  assert(ONLY)
#else
  assert(intact_quorum_serves);
  assert(own_directories_start);
  assert(sides_alert);
  assert(stale_side_stops)
#endif
}

#define PICK(d) \
  if :: RUNS(0) -> d = 0 :: RUNS(1) -> d = 1 :: RUNS(2) -> d = 2 :: RUNS(3) -> d = 3 :: RUNS(4) -> d = 4 :: RUNS(5) -> d = 5 fi

init {
  byte one, two, choice;
  d_step {
    entry[0].voters = FOUNDERS;
    append(0, FOUNDERS);
    entry[1].stores = STARTED;
    for (i : 0 .. 2) { dir[i].store = i; dir[i].last = HAS(STARTED, i); acknowledged[i] = LOG(i) }
    running = OWN_DIRECTORIES
  }
  do
  :: d_step { check_properties() }
  :: atomic {
       PICK(one); PICK(two);
       if
       :: !dir[one].waits && !dir[two].waits && LISTS(one, two) && CAN_FOLLOW(two, one) -> lead(one, two)
       :: ID(one) != ID(two) && (DIFFER(one, two) || REFUSES(two, one) || dir[one].verdict != 0) -> meet(one, two)
       :: d_step { RUNS(TWIN(one)) && CALLS(one, two) && LISTS(two, one) -> stop(one, duplicate, two) }
       :: one == two && one < 3 && !RUNS(one + 3) && copies < COPIES -> start_copy(one, one + 3)
       :: d_step { one == two && one >= 3 -> give_back(one - 3, one) }
       :: else
       fi;
       one = 0; two = 0; choice = 0
     }
  od
}
