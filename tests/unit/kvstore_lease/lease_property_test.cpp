// Leaders come and go, members lag behind and start again: no lease ends before its time.
#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <optional>
#include <tuple>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "lease/renewal.hpp"
#include "member.hpp"

namespace kvstore::test::lease_property_test {

namespace {

using raftkit::Errc;
using raftkit::Term;

constexpr std::size_t kMembers = 3;
constexpr std::int64_t kMaxTtl = 8;

enum class Event : std::uint8_t {
  pass_time,
  elect,     // a leader; the members do not notice yet
  notice,    // a member what its role is
  catch_up,  // a member with some of the log
  grant,
  renew,       // at a member that may lead
  end_round,   // of a renewal
  expire,      // a member looks what has
  deliver,     // a proposal of a member reaches the log, or does not
  restart,     // a member
  resume,      // a member that may lead begins the round after which it uses checkpoints
  checkpoint,  // a member proposes those that are due
  append,      // the oldest command of a member about checkpoints reaches the log, or does not
};
using Step = std::tuple<Event, std::uint32_t>;

// NOLINTNEXTLINE(readability-identifier-naming): what RapidCheck looks for
void showValue(Event event, std::ostream& os) {
  os << static_cast<int>(event);
}

rc::Gen<std::vector<Step>> scripts() {
  const auto event = rc::gen::weightedElement<Event>({{10, Event::pass_time},
                                                      {2, Event::elect},
                                                      {8, Event::notice},
                                                      {8, Event::catch_up},
                                                      {3, Event::grant},
                                                      {10, Event::renew},
                                                      {10, Event::end_round},
                                                      {10, Event::expire},
                                                      {10, Event::deliver},
                                                      {1, Event::restart},
                                                      {6, Event::resume},
                                                      {12, Event::checkpoint},
                                                      {14, Event::append}});
  constexpr double longer = 7;
  return rc::gen::scale(longer,
                        rc::gen::container<std::vector<Step>>(
                            rc::gen::tuple(event, rc::gen::arbitrary<std::uint32_t>())));
}

struct Entry {
  Term term;
  Command command;
};

/// What clients know of a lease, and the log.
struct Promise {
  std::int64_t ttl = 0;
  Clock::time_point until;                 // counted from when the client asked
  std::optional<Clock::time_point> ended;  // by the log
};

struct Round {
  std::size_t member = 0;
  bool is_confirmed = false;  // the member led when the round began
  std::size_t committed = 0;  // so much of the log then
  std::function<void(raftkit::error_code)> done;
};

struct Proposal {
  std::size_t member = 0;
  Term term;  // in which it expired
  std::int64_t id = 0;
};

struct CheckpointProposal {
  LeaseCheckpoints command;
  std::function<void(raftkit::error_code)> done;
};

class Cluster {
 public:
  void take(const Step& step) {
    const auto [event, seed] = step;
    const std::size_t member = seed % kMembers;
    const std::uint32_t choice = seed / kMembers;
    switch (event) {
      case Event::pass_time:
        return pass(std::chrono::milliseconds(choice % 3000));
      case Event::elect:
        leader_ = member;
        ++term_.value;
        return;
      case Event::notice:
        return notice(member);
      case Event::catch_up:
        return catch_up(member, applied_[member] + choice % 4);
      case Event::grant:
        return grant(1 + choice % kMaxTtl);
      case Event::renew:
        return renew(member, static_cast<std::int64_t>(1 + choice % (promises_.size() + 1)));
      case Event::end_round:
        return end_round(choice);
      case Event::expire:
        return expire(member);
      case Event::deliver:
        return deliver(choice);
      case Event::restart:
        return restart(member);
      case Event::resume:
        return resume(member);
      case Event::checkpoint:
        return checkpoint(member);
      case Event::append:
        return append_checkpoints(member);
    }
  }

  /// With one leader and no more renewals every lease ends.
  void finish() {
    take({Event::elect, 0});
    for (int half_second = 0; half_second < 2 * (kMaxTtl + 4); ++half_second) {
      for (std::size_t member = 0; member < kMembers; ++member) {
        catch_up(member, log_.size());
        notice(member);
        expire(member);
      }
      while (!proposals_.empty())
        deliver(0);
      while (!rounds_.empty())
        end_round(0);
      pass(500ms);
    }
    for (const auto& [id, promise] : promises_)
      RC_ASSERT(promise.ended.has_value());
  }

 private:
  void pass(Clock::duration time) {
    now_ += time;
    for (Member& member : members_)
      member.advance(time);
  }

  void notice(std::size_t member) {
    Lessor& lessor = members_[member].lessor();
    leader_ == member ? lessor.lead(term_) : lessor.follow();
  }

  void catch_up(std::size_t member, std::size_t applied) {
    for (std::size_t& next = applied_[member]; next < std::min(applied, log_.size()); ++next) {
      members_[member].machine().set_term(log_[next].term.value);
      members_[member].machine().apply({log_[next].command});
    }
  }

  void grant(std::int64_t ttl) {
    if (!leader_) return;
    const auto id = static_cast<std::int64_t>(promises_.size() + 1);
    log_.push_back({term_, command_of(grant_of(id, ttl))});
    promises_[id] = {.ttl = ttl, .until = now_ + std::chrono::seconds(ttl), .ended = {}};
  }

  void renew(std::size_t member, std::int64_t id) {
    const auto asked = now_;
    const bool was_granted = promises_.contains(id);
    const auto confirm = [this, member](Term term, auto done) {
      begin_round(member, term, std::move(done));
    };
    const auto remove = [this, member](Term term, std::int64_t lease, auto done) {
      LeaseCheckpoints command = checkpoint_of(lease, 0);
      command.set_term(term.value);
      checkpoints_[member].push_back({command, std::move(done)});
    };
    lease::async_renew(
        members_[member].shared_lessor(), confirm, remove, id, [=, this](const auto& told) {
          if (!told) return;
          // It may be granted while a client is told that it does not exist.
          if (*told == 0) {
            RC_ASSERT((!was_granted || promises_.at(id).ended));
          } else {
            extend(promises_.at(id), asked, *told);
          }
        });
  }
  static void extend(Promise& promise, Clock::time_point asked, std::int64_t ttl) {
    RC_ASSERT(ttl == promise.ttl);
    promise.until = std::max(promise.until, asked + std::chrono::seconds(ttl));
    check(promise);
  }

  static void check(const Promise& promise) {
    RC_ASSERT((!promise.ended || *promise.ended >= promise.until));
  }

  void begin_round(std::size_t member, Term term, std::function<void(raftkit::error_code)> done) {
    const bool is_confirmed = leader_ == member && term == term_;
    rounds_.push_back({member, is_confirmed, log_.size(), std::move(done)});
  }

  void resume(std::size_t member) {
    const auto term = members_[member].lessor().term();
    if (!term) return;
    begin_round(member, *term, [this, member, term](raftkit::error_code failed) {
      if (!failed) members_[member].lessor().resume_checkpoints(*term);
    });
  }

  /// As LeaseCheckpointer: only when the member's earlier commands are settled.
  void checkpoint(std::size_t member) {
    const Lessor& lessor = members_[member].lessor();
    if (!lessor.term() || !checkpoints_[member].empty()) return;
    LeaseCheckpoints command;
    command.set_term(lessor.term()->value);
    for (const lease::Checkpoint& due : lessor.due_checkpoints(3))
      *command.add_checkpoints() = checkpoint_of(due.id, due.seconds).checkpoints(0);
    if (command.checkpoints_size() > 0) checkpoints_[member].push_back({command, [](auto) {}});
  }

  /// A member that does not lead any more forwards it to the one that does.
  void append_checkpoints(std::size_t member) {
    if (checkpoints_[member].empty()) return;
    const CheckpointProposal proposal = std::move(checkpoints_[member].front());
    checkpoints_[member].pop_front();
    if (leader_) log_.push_back({term_, command_of(proposal.command)});
    const bool counts = leader_ && proposal.command.term() == term_.value;
    if (counts) catch_up(member, log_.size());
    proposal.done(counts ? raftkit::error_code() : Errc::not_leader);
  }

  void end_round(std::size_t choice) {
    if (rounds_.empty()) return;
    const auto at = rounds_.begin() + static_cast<std::ptrdiff_t>(choice % rounds_.size());
    const Round round = std::move(*at);
    rounds_.erase(at);
    if (round.is_confirmed) catch_up(round.member, round.committed);
    round.done(round.is_confirmed ? raftkit::error_code() : Errc::not_leader);
  }

  void expire(std::size_t member) {
    const auto expired = members_[member].lessor().take_expired();
    for (const std::int64_t id : expired.ids)
      proposals_.push_back({member, expired.term, id});
  }

  void deliver(std::size_t choice) {
    if (proposals_.empty()) return;
    const auto at = proposals_.begin() + static_cast<std::ptrdiff_t>(choice % proposals_.size());
    const Proposal proposal = *at;
    proposals_.erase(at);
    const bool is_appended = leader_ == proposal.member;
    if (is_appended) append_revoke(proposal);
    // Sometimes the member does not learn that it was.
    if (!is_appended || choice % 5 == 1)
      members_[proposal.member].lessor().expiry_failed(proposal.id);
  }
  void append_revoke(const Proposal& proposal) {
    log_.push_back({term_, command_of(revoke_of(proposal.id, proposal.term.value))});
    Promise& promise = promises_.at(proposal.id);
    if (promise.ended || proposal.term != term_) return;
    promise.ended = now_;
    check(promise);
  }

  void restart(std::size_t member) {
    if (leader_ == member) leader_.reset();
    std::erase_if(rounds_, [&](const Round& round) { return round.member == member; });
    std::erase_if(proposals_, [&](const Proposal& each) { return each.member == member; });
    checkpoints_[member].clear();
    members_[member].restart();
  }

  std::array<Member, kMembers> members_;
  std::array<std::size_t, kMembers> applied_ = {};
  Clock::time_point now_{1000s};
  std::optional<std::size_t> leader_;
  Term term_{1};
  // All of it is committed.
  std::vector<Entry> log_ = {
      {Term{1}, command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel)))}};
  std::map<std::int64_t, Promise> promises_;
  std::vector<Round> rounds_;
  std::vector<Proposal> proposals_;
  std::array<std::deque<CheckpointProposal>, kMembers> checkpoints_;
};

}  // namespace

TEST_CASE("No lease ends before its time, whatever leaders come and go, and each ends at last",
          "[lease][property]") {
  CHECK(rc::check([] {
    const auto script = *scripts();
    Cluster cluster;
    for (const Step& step : script)
      cluster.take(step);
    cluster.finish();
  }));
}

}  // namespace kvstore::test::lease_property_test
