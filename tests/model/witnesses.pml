/* A Promela model of the rules W1 to W9 in the section "Witnesses" of docs/protocol.md.
 *
 * check.py runs it, and defines these macros. A set of nodes is a bit mask.
 *   NODES, WITNESSES     the number of nodes, and the set of witnesses
 *   INTERCHANGEABLE      how many of the first nodes have the same role in all memberships
 *   CHANGES              the number of membership changes, at most 2
 *   VOTERS_n, OUTGOING_n the two halves of the membership after n changes
 *   TERMS, PER_TERM      the number of leaders, and the number of entries that each may append
 *   MISTAKE_...          plants a mistake, and ONLY then names the one property to check
 *
 * Each entry is one bit, and later entries have higher bits. A log is the set of its entries, so the
 * more up-to-date log is the larger number.
 *
 * No step has to happen, so a crash needs no step of its own. A node that is down does nothing. A
 * node that has restarted votes and campaigns with its durable log.
 */

#if NODES > 6 || CHANGES > 2 || TERMS > 3 || PER_TERM > 4
#error "The model has room for 6 nodes, 2 changes, and 3 terms of 4 entries. Choose smaller bounds."
#endif

#define BIT(n) (1 << (n))
#define SETS BIT(NODES)
#define HAS(set, n) (((set) & BIT(n)) != 0)
#define DATA(set) ((set) & ~WITNESSES)
#define INCLUDES(whole, part) (((part) & ~(whole)) == 0)
#define FIRST(entries) ((entries) & -(entries))
#define UP_TO(entries, entry) ((entries) & (2 * (entry) - 1))
#define OF_TERM(t) ((BIT(PER_TERM) - 1) << (((t) - 1) * PER_TERM))

/* A membership is identified by the number of changes that lead to it. */
#define CHANGES_IN(entries) \
  (((entries) & changes) == 0 -> 0 : (((entries) & changes) == FIRST((entries) & changes) -> 1 : 2))
#define INCOMING(m) ((m) == 0 -> VOTERS_0 : ((m) == 1 -> VOTERS_1 : VOTERS_2))
#define OUTGOING(m) ((m) == 0 -> OUTGOING_0 : ((m) == 1 -> OUTGOING_1 : OUTGOING_2))
#define VOTERS(m) (INCOMING(m) | OUTGOING(m))
#define IS_QUORUM(m, set) quorums[(m) * SETS + (set)]
#define IS_MINIMAL_QUORUM(m, set) minimal_quorums[(m) * SETS + (set)]

#include "reached.pml"

mtype = { in_step, leaning, returning };

typedef Node {
  short log;   /* the durable entries */
  short acked; /* the entries that it has acknowledged to the leader of their term, while that leads */
  byte term = 1;
  bool leads
}

/* `appended` and `released` outlast the leader, because its messages may still be in flight. */
typedef Leadership {
  short appended; /* the leader's log, with its unsynced tail */
  short released; /* the part of it that witnesses may get */
  byte membership;
  mtype phase
}

Node node[NODES];
Leadership of_term[TERMS + 1];
byte newest;          /* the term of the latest leader */
short committed;
short changes;        /* the entries that are membership changes */
bool needed_witness;  /* the latest leader has committed without a data quorum since it was in step */

/* Constant tables, and variables that live for one step. They are not part of the state. */
hidden byte quorums[3 * 64], minimal_quorums[3 * 64];
hidden byte joins_at[NODES]; /* the first membership in which the node is a voter */
hidden int i, j, m, set, entry, pool, holders, votes, best, allowed, in_effect;
hidden Node spare;

#define ME node[me]
#define MY of_term[node[me].term]

/* --- quorums */

#define SIZE(s) (HAS(s, 0) + HAS(s, 1) + HAS(s, 2) + HAS(s, 3) + HAS(s, 4) + HAS(s, 5))
#define IS_MAJORITY(half, s) ((half) == 0 || 2 * SIZE((half) & (s)) > SIZE(half))

inline fill_tables() {
  for (m : 0 .. CHANGES) {
    for (set : 0 .. SETS - 1) {
      IS_QUORUM(m, set) = IS_MAJORITY(INCOMING(m), set) && IS_MAJORITY(OUTGOING(m), set);
      allowed = IS_QUORUM(m, set);
      for (i : 0 .. NODES - 1) {
        allowed = allowed && !(HAS(set, i) && IS_QUORUM(m, set & ~BIT(i)))
      }
      IS_MINIMAL_QUORUM(m, set) = allowed
    }
  }
  for (i : 0 .. NODES - 1) {
    joins_at[i] = (HAS(VOTERS(0), i) -> 0 : (HAS(VOTERS(1), i) -> 1 : 2))
  }
}

/* The leader may act on an acknowledgement at any later time, so acknowledgements can be late. */
inline find_holders(entries) {
  holders = 0;
  for (i : 0 .. NODES - 1) {
    holders = holders | (INCLUDES(node[i].acked, entries) << i)
  }
}

inline find_votes(candidate_log) {
  votes = 0;
  for (i : 0 .. NODES - 1) {
    votes = votes | ((node[i].log <= candidate_log) << i)
  }
}

/* --- states that differ only in what cannot matter are stored as one */

#define SORT_KEY(n) ((node[n].log << 16) | (node[n].acked << 4) | (node[n].term << 1) | node[n].leads)

inline copy(to, from) {
  to.log = from.log;
  to.acked = from.acked;
  to.term = from.term;
  to.leads = from.leads
}

/* Once the leader of term `j` is gone, only the messages that some node can still accept matter. */
inline forget_term() {
  set = 0;
  for (i : 0 .. NODES - 1) {
    entry = (HAS(WITNESSES, i) -> of_term[j].released : of_term[j].appended);
    set = set | ((node[i].term <= j && !INCLUDES(node[i].log, entry)) << i)
  }
  of_term[j].appended = (DATA(set) != 0 -> of_term[j].appended : 0);
  of_term[j].released = ((set & WITNESSES) != 0 -> of_term[j].released : 0);
  of_term[j].membership = 0
}

/* This sorts the interchangeable nodes, so their numbers can change from one step to the next. */
inline normalize() {
  pool = 0;
  for (i : 0 .. NODES - 1) {
    pool = pool | (node[i].leads -> OF_TERM(node[i].term) : 0)
  }
  for (i : 0 .. NODES - 1) {
    node[i].acked = node[i].acked & pool
  }
  for (j : 1 .. newest - 1) {
    if
    :: (pool & OF_TERM(j)) == 0 -> forget_term()
    :: else
    fi
  }
  for (i : 1 .. INTERCHANGEABLE - 1) {
    j = i;
    do
    :: j > 0 && SORT_KEY(j - 1) < SORT_KEY(j) ->
       copy(spare, node[j]);
       copy(node[j], node[j - 1]);
       copy(node[j - 1], spare);
       j--
    :: else -> break
    od
  }
  skip
}

/* --- replication */

#ifdef MISTAKE_EVERY_ID_AT_ONCE
#define SENT(t) of_term[t].appended
#else
#define SENT(t) (HAS(WITNESSES, me) -> of_term[t].released : of_term[t].appended)
#endif

/* A new member catches up once its addition is on its way, so a learner can be ahead of what it
 * knows to be committed. A removed member may still get entries. */
#define HAS_JOINED(entries) (CHANGES_IN(entries) >= joins_at[me])
#define CAN_STORE(t) (t <= newest && ME.term <= t && !INCLUDES(ME.log, SENT(t)) && HAS_JOINED(SENT(t)))

/* The node makes one more entry of the leader of term `t` durable, and drops what conflicts with it.
 * On the leader itself, this is a sync. */
inline store(t) {
  entry = FIRST(SENT(t) & ~ME.log);
  allowed = HAS(WITNESSES, me) && !INCLUDES(committed, entry);
  REACHED(allowed && of_term[t].phase == returning, append_after_leaning);
  REACHED(allowed && t < newest, append_of_deposed_leader);
  ME.log = UP_TO(SENT(t), entry);
  ME.acked = ME.acked | (entry & OF_TERM(t));
  ME.leads = ME.leads && ME.term == t;
  ME.term = t;
  printf("node %d stores entry %d, and has log %d\n", me, entry, ME.log);
  normalize()
}

/* --- the leader */

#define CAN_APPEND (ME.leads && !INCLUDES(MY.appended, OF_TERM(ME.term)) && HAS(VOTERS(MY.membership), me))
#define HAS_PENDING_CHANGE (CHANGES_IN(MY.appended) > MY.membership)
#define CAN_CHANGE (MY.membership < CHANGES && !HAS_PENDING_CHANGE)
#define HAS_WITNESS ((VOTERS(MY.membership) & WITNESSES) != 0)

inline append(is_change) {
  entry = FIRST(OF_TERM(ME.term) & ~MY.appended);
  MY.appended = MY.appended | entry;
  changes = changes | (is_change -> entry : 0);
  printf("node %d appends entry %d; the changes are %d\n", me, entry, changes)
}

#define UNCOMMITTED (MY.appended & OF_TERM(ME.term) & ~(committed & MY.released))

inline commit() {
  entry = FIRST(UNCOMMITTED);
  find_holders(entry);
  if
  :: IS_QUORUM(MY.membership, holders) ->
     allowed = !IS_QUORUM(MY.membership, DATA(holders));
     needed_witness = needed_witness || (allowed && ME.term == newest);
     REACHED(allowed, commit_with_witness);
     REACHED(allowed && (entry & changes) != 0, change_with_witness);
     pool = UP_TO(MY.appended, entry);
     assert(INCLUDES(pool, committed) || INCLUDES(committed, pool)); /* Nothing forks. */
     printf("node %d commits entry %d\n", me, entry);
     committed = committed | pool;
     MY.released = MY.released | pool /* W4 */
  :: else
  fi
}

#define UNRELEASED (MY.appended & OF_TERM(ME.term) & ~MY.released)

/* The leader may postpone this step for ever, which covers W6's wait for a quorum that answers. */
inline release() {
  entry = FIRST(UNRELEASED);
  find_holders(entry);
#if defined(MISTAKE_LEANS_WITHOUT_SYNC)
  allowed = true;
#elif defined(MISTAKE_LEANS_WITHOUT_OWN_SYNC)
  allowed = IS_QUORUM(MY.membership, holders | WITNESSES);
#else
  allowed = IS_QUORUM(MY.membership, holders | WITNESSES) && HAS(holders, me); /* W6 */
#endif
#ifndef MISTAKE_NO_W7
  m = CHANGES_IN(MY.appended);
  allowed = allowed && (INCOMING(m) == INCOMING(MY.membership) || DATA(holders & VOTERS(m)) != 0); /* W7 */
#endif
  MY.released = MY.released | (allowed -> UP_TO(MY.appended, entry) : 0);
  printf("node %d leans, and witnesses may get %d\n", me, MY.released)
}

inline finish_return() {
  find_holders(MY.released & OF_TERM(ME.term));
#ifdef MISTAKE_NO_W9
  holders = SETS - 1;
#endif
  if
  :: IS_QUORUM(MY.membership, DATA(holders)) -> /* W9 */
     REACHED(needed_witness, in_step_after_commit_with_witness);
     printf("node %d reports that it is in step\n", me);
     needed_witness = false;
     MY.phase = in_step
  :: else
  fi
}

#define CAN_APPLY (ME.leads && CHANGES_IN(ME.log & committed) > MY.membership)

inline apply() {
  MY.membership++;
  printf("node %d applies change %d\n", me, MY.membership);
  REACHED(MY.membership == CHANGES, last_membership);
  if
  :: !HAS_WITNESS && ME.term == newest -> MY.phase = in_step; needed_witness = false
  :: else
  fi
}

/* --- elections */

#ifdef MISTAKE_WITNESS_CAMPAIGNS
#define MAY_CAMPAIGN true
#else
#define MAY_CAMPAIGN (!HAS(WITNESSES, me)) /* W1 */
#endif

/* A log with a change proves that the previous change is committed. The node may or may not know
 * that its last change is committed, so it counts votes by one of these two memberships. */
#define OLDEST_MEMBERSHIP(entries) (CHANGES_IN(entries) == 0 -> 0 : CHANGES_IN(entries) - 1)
#define NEWEST_MEMBERSHIP(entries) CHANGES_IN((entries) & committed)

/* Further votes would only keep messages from arriving, so a minimal quorum votes. */
inline campaign() {
  find_votes(ME.log);
  if
  :: HAS(VOTERS(known), me) && HAS(electors, me) && IS_MINIMAL_QUORUM(known, electors) &&
     INCLUDES(votes, electors) ->
     REACHED(ME.leads && ME.log != MY.appended, leader_lost_its_tail);
     /* Only the latest leader's report is checked, and a leader that leans can do the most. */
     of_term[newest].phase = leaning;
     needed_witness = false;
     newest++;
     printf("node %d wins term %d with log %d and the votes of %d\n", me, newest, ME.log, electors);
     for (i : 0 .. NODES - 1) {
       node[i].term = (HAS(electors, i) -> newest : node[i].term);
       node[i].leads = (i == me || (node[i].leads && !HAS(electors, i)))
     }
     MY.appended = ME.log;
     MY.released = ME.log & committed;
     MY.membership = known;
     MY.phase = in_step;
     append(starts_with_change && CAN_CHANGE);
     normalize()
  :: else
  fi
}

proctype member(byte me) {
  byte electors, known;
  bool starts_with_change;
  do
  :: d_step { CAN_STORE(1) -> store(1) }
  :: d_step { CAN_STORE(newest) && newest > 1 -> store(newest) }
#if TERMS > 2
  :: d_step { CAN_STORE(2) && newest > 2 -> store(2) }
#endif
  :: d_step { CAN_APPEND -> append(false) }
#if CHANGES > 0
  :: d_step { CAN_APPEND && CAN_CHANGE -> append(true) }
  :: d_step { CAN_APPLY -> apply() }
#endif
  :: d_step { ME.leads && UNCOMMITTED != 0 -> commit() }
  :: d_step { ME.leads && MY.phase == leaning && HAS_WITNESS && UNRELEASED != 0 -> release() }
  /* W5 and W8 depend on time. Here the leader starts and stops leaning whenever it likes. */
  :: d_step { ME.leads && MY.phase != leaning && HAS_WITNESS -> MY.phase = leaning }
  :: d_step { ME.leads && MY.phase == leaning && ME.term == newest -> MY.phase = returning }
  :: d_step { ME.leads && MY.phase == returning -> finish_return() }
  :: atomic {
       newest < TERMS && MAY_CAMPAIGN ->
#if CHANGES > 0
       if
       :: known = OLDEST_MEMBERSHIP(ME.log)
       :: NEWEST_MEMBERSHIP(ME.log) > OLDEST_MEMBERSHIP(ME.log) -> known = NEWEST_MEMBERSHIP(ME.log)
       fi;
       if
       :: starts_with_change = true
       :: skip
       fi;
#endif
       do
       :: electors < SETS - 1 -> electors++
       :: IS_MINIMAL_QUORUM(known, electors) || electors == SETS - 1 -> break
       od;
       d_step { campaign(); electors = 0; known = 0; starts_with_change = false }
     }
  od
}

/* --- the properties. spin names the variable of the one that fails. */

hidden byte leader_has_committed, data_voter_has_committed;
hidden byte in_step_survives_minority, leaders_site_survives_restart, group_survives_restart;
hidden int leader, oldest, can_elect, is_in_step, has_begun;

inline check_copies() {
  data_voter_has_committed = false;
  for (i : 0 .. NODES - 1) {
    leader = (node[i].leads && node[i].term == newest -> i : leader);
    data_voter_has_committed = data_voter_has_committed ||
                               (HAS(DATA(VOTERS(in_effect)), i) && INCLUDES(node[i].log, committed))
  }
  /* The entries on a witness are hollow. */
  leader_has_committed = INCLUDES((HAS(WITNESSES, leader) -> 0 : of_term[newest].appended), committed)
}

/* If the group is in step, every quorum can elect a leader. At other times, every quorum with the
 * latest leader can, such as its site with the witness. That begins when the leader has synced or
 * released an entry of its term: until then, its predecessor may put a newly added witness ahead of
 * it. The survivors know the membership in effect. */
inline check_survivors() {
  in_step_survives_minority = true;
  leaders_site_survives_restart = true;
  is_in_step = of_term[newest].phase == in_step && (committed & OF_TERM(newest)) != 0;
  has_begun = ((node[leader].log | of_term[newest].released) & OF_TERM(newest)) != 0;
  for (set : 1 .. SETS - 1) {
    if
    :: IS_MINIMAL_QUORUM(in_effect, set) ->
       best = -1;
       for (i : 0 .. NODES - 1) {
         best = (HAS(DATA(set), i) && node[i].log > best -> node[i].log : best)
       }
       find_votes(best);
       can_elect = INCLUDES(votes, set) && INCLUDES(best, committed);
       REACHED(!can_elect, witness_ahead_of_survivors);
       in_step_survives_minority = in_step_survives_minority && (can_elect || !is_in_step);
       leaders_site_survives_restart = leaders_site_survives_restart &&
                                       (can_elect || !has_begun || !HAS(set, leader))
    :: else
    fi
  }
}

/* Only the voters in effect restart. One of them must win by each membership that it may know.
 * A node syncs the commit index before it applies a change, so the leader still knows its own. */
inline check_restart() {
  group_survives_restart = false;
  for (j : 0 .. NODES - 1) {
    find_votes(node[j].log);
    can_elect = HAS(DATA(VOTERS(in_effect)), j) && INCLUDES(node[j].log, committed);
    oldest = (j == leader -> of_term[newest].membership : OLDEST_MEMBERSHIP(node[j].log));
    for (m : oldest .. NEWEST_MEMBERSHIP(node[j].log)) {
      can_elect = can_elect && HAS(VOTERS(m), j) && IS_QUORUM(m, votes & VOTERS(in_effect))
    }
    group_survives_restart = group_survives_restart || can_elect
  }
}

/* This step changes nothing, so the search takes it exactly once in every state. */
inline check_properties() {
  in_effect = CHANGES_IN(committed);
  check_copies();
  check_survivors();
  check_restart();
#ifdef ONLY
  assert(ONLY)
#else
  assert(leader_has_committed);
  assert(data_voter_has_committed);
  assert(in_step_survives_minority);
  assert(leaders_site_survives_restart);
  assert(group_survives_restart)
#endif
}

init {
  byte started;
  atomic {
    d_step { fill_tables(); skip }
    for (started : 0 .. NODES - 1) {
      run member(started)
    }
  }
  do
  :: d_step { newest > 0 -> check_properties() }
  od
}
