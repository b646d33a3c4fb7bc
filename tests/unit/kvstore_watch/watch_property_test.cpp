// Random watchers of random histories, compared with the twin.
#include <set>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "history_model.hpp"
#include "state_machine/features.hpp"
#include "unit/kvstore/busy_compactor.hpp"

namespace kvstore::test {

namespace {

constexpr int kStreams = 4;

enum class Act : std::uint8_t {
  put,
  erase,
  transact,
  end_batch,
  restore,
  compact,
  create,
  cancel,
  ask_for_progress,
  take,
  read,
  pause_compactor,
  tick,
};

using Deed = std::tuple<Act, std::uint32_t>;

// NOLINTNEXTLINE(readability-identifier-naming): rapidcheck looks for it
void showValue(Act act, std::ostream& os) {
  os << static_cast<int>(act);
}

rc::Gen<std::vector<Deed>> deeds() {
  const auto act = rc::gen::weightedElement<Act>({{10, Act::put},
                                                  {4, Act::erase},
                                                  {4, Act::transact},
                                                  {8, Act::end_batch},
                                                  {1, Act::restore},
                                                  {1, Act::compact},
                                                  {5, Act::create},
                                                  {1, Act::cancel},
                                                  {2, Act::ask_for_progress},
                                                  {8, Act::take},
                                                  {6, Act::read},
                                                  {2, Act::pause_compactor},
                                                  {1, Act::tick}});
  constexpr double longer = 3;
  return rc::gen::scale(longer,
                        rc::gen::container<std::vector<Deed>>(
                            rc::gen::tuple(act, rc::gen::arbitrary<std::uint32_t>())));
}

/// What one watcher wants, and what it got.
struct Audience {
  WatchCreateRequest request;
  std::int64_t next = 0;  // the first revision that it has not seen
  bool is_announced = false;
  bool is_over = false;

  [[nodiscard]] bool wants(const mvccpb::Event& event) const {
    const std::string& key = event.kv().key();
    const bool is_filtered =
        std::count(request.filters().begin(),
                   request.filters().end(),
                   event.type() == mvccpb::Event::PUT ? WatchCreateRequest::NOPUT
                                                      : WatchCreateRequest::NODELETE) > 0;
    return !is_filtered && key >= request.key() && key < request.range_end();
  }
};

/// A leader whose commands reach the watched machine one by one, or as a snapshot.
class Theatre {
 public:
  Theatre(std::size_t step_bytes, std::size_t held_bytes, std::size_t loaded_bytes)
      : watched_(step_bytes, [&](DispatcherOptions& options) {
          options.held_bytes_per_stream = held_bytes;
          if (loaded_bytes == 0) return;
          options.held_history_bytes = 2 * loaded_bytes;
          options.small_message_bytes = loaded_bytes;
        }) {
    for (int i = 0; i < kStreams; ++i)
      clients_.push_back(std::make_unique<Client>(*watched_.dispatcher));
  }

  /// From the next batch on, the puts go to history files.
  void raise_level() {
    batch_.push_back(command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel))));
  }

  void take(const Deed& deed) {
    random_ = std::get<1>(deed);
    switch (std::get<0>(deed)) {
      case Act::put:
        return add(Txn().then(put_one(key())));
      case Act::erase:
        return add(Txn().then(erase_some()));
      case Act::transact:
        return transact();
      case Act::end_batch:
        return end_batch();
      case Act::restore:
        return restore();
      case Act::compact:
        return compact();
      case Act::create:
        return create();
      case Act::cancel:
        return cancel();
      case Act::ask_for_progress:
        return clients_[below(kStreams)]->ask_for_progress();
      case Act::take:
        return take_some(below(kStreams), 1 + below(10));
      case Act::read:
        return static_cast<void>(watched_.reads.run_one());
      case Act::pause_compactor:
        return pause_compactor();
      case Act::tick:
        return watched_.dispatcher->tick(now_ += std::chrono::seconds(below(5)));
    }
  }

  /// Every watcher gets everything now.
  void finish() {
    end_batch();
    do {
      for (std::size_t i = 0; i < kStreams; ++i)
        take_some(i, 1'000'000);
    } while (watched_.reads.run_one());
    for (const auto& [id, each] : audiences_) {
      const std::int64_t end = model_.revision() + 1;
      if (!each.is_over) check_nothing_left_out(each, std::max(each.next, end));
    }
    RC_ASSERT(watched_.dispatcher->counters().slow_watchers == 0U);
  }

 private:
  using Id = std::pair<std::size_t, std::int64_t>;  // stream and watch_id

  std::size_t below(std::size_t bound) {
    random_ = random_ * 6'364'136'223'846'793'005 + 1'442'695'040'888'963'407;
    return (random_ >> 33) % bound;
  }
  std::string key() { return std::string(1 + below(2), static_cast<char>('a' + below(5))); }

  PutRequest put_one(const std::string& key) {
    const std::string value(below(60), 'v');
    model_.put(key, value);
    return put_of(key, value);
  }
  DeleteRangeRequest erase_some() {
    const std::string begin = key();
    const std::string end = begin + key();
    model_.erase(begin, end);
    return delete_of(begin, end);
  }
  void add(const Txn& txn) {
    model_.end_revision();
    batch_.push_back(command_of(txn.request()));
  }
  void transact() {
    Txn txn;
    txn.then(put_one("a"));
    model_.erase("b", "d");
    txn.then(delete_of("b", "d"));
    txn.then(put_one("d"));
    add(txn);
  }

  void end_batch() {
    leader_.apply(batch_);
    watched_.machine.apply(batch_);
    batch_.clear();
  }
  /// Or lets it go on.
  void pause_compactor() {
    // A defragmentation would wait for the history that is retained for watchers.
    if (busy_ || watched_.machine.view()->database().are_merges_postponed()) return busy_.reset();
    busy_.emplace(watched_.machine);
  }
  void restore() {
    busy_.reset();
    leader_.apply(batch_);
    batch_.clear();
    must(watched_.machine.restore(leader_.capture(), leader_.applied()));
  }
  void compact() {
    if (model_.revision() <= compacted_ + 1) return;
    compacted_ += 1 + static_cast<std::int64_t>(
                          below(static_cast<std::size_t>(model_.revision() - compacted_)));
    compactions_.insert(compacted_);
    batch_.push_back(command_of(compaction_at(compacted_)));
    end_batch();
  }

  void create() {
    Audience audience;
    auto& request = audience.request;
    request = watch_of(key());
    request.set_range_end(request.key() + key());
    const auto start = below(static_cast<std::size_t>(model_.revision()) + 4);
    request.set_start_revision(static_cast<std::int64_t>(start));
    request.set_prev_kv(below(2) == 0);
    request.set_fragment(below(4) == 0);
    if (below(6) == 0) request.add_filters(WatchCreateRequest::NOPUT);
    if (below(6) == 0) request.add_filters(WatchCreateRequest::NODELETE);
    request.set_watch_id(++last_id_);
    const std::size_t stream = below(kStreams);
    const std::int64_t current = watched_.machine.view()->revision();
    audience.next = start == 0 ? current + 1 : request.start_revision();
    audiences_[{stream, last_id_}] = audience;
    clients_[stream]->create(request);
  }
  void cancel() {
    if (last_id_ == 0) return;
    const auto id = static_cast<std::int64_t>(1 + below(static_cast<std::size_t>(last_id_)));
    for (const auto& client : clients_)
      client->cancel(id);
  }

  void take_some(std::size_t stream, std::size_t count) {
    for (; count > 0; --count) {
      const auto response = clients_[stream]->take();
      if (!response) return;
      if (response->watch_id() == -1) {
        check_progress(stream, response->header().revision());
      } else {
        hear(audiences_.at({stream, response->watch_id()}), *response);
      }
    }
  }

  void hear(Audience& audience, const WatchResponse& response) {
    RC_ASSERT(!audience.is_over);
    audience.is_announced = true;
    audience.is_over = response.canceled();
    if (response.compact_revision() != 0) {
      // It was not canceled for nothing.
      RC_ASSERT(audience.next < response.compact_revision());
      RC_ASSERT(compactions_.contains(response.compact_revision()));
    }
    for (int i = 0; i < response.events_size();) {
      const std::int64_t revision = response.events(i).kv().mod_revision();
      Texts heard;
      for (; i < response.events_size() && response.events(i).kv().mod_revision() == revision; ++i)
        heard.push_back(text_of(response.events(i)));
      check_nothing_left_out(audience, revision);
      RC_ASSERT(heard == expected(audience, revision, true) ||
                (compactions_.contains(revision) &&
                 without_previous(heard) == expected(audience, revision, false)));
      audience.next = revision + 1;
    }
  }

  [[nodiscard]] Texts expected(const Audience& audience,
                               std::int64_t revision,
                               bool with_previous) const {
    Texts texts;
    for (mvccpb::Event event : model_.events().at(revision)) {
      if (!audience.wants(event)) continue;
      if (!with_previous || !audience.request.prev_kv()) event.clear_prev_kv();
      texts.push_back(text_of(event));
    }
    return texts;
  }
  static Texts without_previous(const Texts& texts) {
    Texts shorter;
    for (const std::string& each : texts)
      shorter.push_back(each.substr(0, each.find('<')));
    return shorter;
  }

  /// Between what it has seen and `end` there is nothing for it.
  void check_nothing_left_out(const Audience& audience, std::int64_t end) const {
    RC_ASSERT(audience.next <= end);
    for (auto at = model_.events().lower_bound(audience.next);
         at != model_.events().end() && at->first < end;
         ++at)
      RC_ASSERT(expected(audience, at->first, true).empty());
  }
  void check_progress(std::size_t stream, std::int64_t revision) const {
    for (const auto& [id, each] : audiences_) {
      const bool is_included = id.first == stream && each.is_announced && !each.is_over;
      if (is_included) check_nothing_left_out(each, revision + 1);
    }
  }

  Machine leader_;
  Watched watched_;
  std::optional<BusyCompactor> busy_;
  std::chrono::steady_clock::time_point now_;
  HistoryModel model_;
  std::vector<Command> batch_;
  std::int64_t compacted_ = 0;
  std::set<std::int64_t> compactions_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::map<Id, Audience> audiences_;
  std::int64_t last_id_ = 0;
  std::uint64_t random_ = 0;  // of the deed
};

}  // namespace

TEST_CASE("Every watcher sees each revision once, in order and whole, or is told why not",
          "[watch][property]") {
  CHECK(rc::check([] {
    const auto script = *deeds();
    const auto step_bytes = *rc::gen::element<std::size_t>(1, 0);
    const auto held_bytes = *rc::gen::element<std::size_t>(1, 300, 1'000'000);
    // Larger events are streamed from the history. 0 leaves the defaults.
    const auto loaded_bytes = *rc::gen::element<std::size_t>(0, 1, 200);
    Theatre theatre(step_bytes, held_bytes, loaded_bytes);
    const auto raised_at = *rc::gen::inRange<std::size_t>(0, script.size() + 1);
    for (std::size_t at = 0; at < script.size(); ++at) {
      if (at == raised_at) theatre.raise_level();
      theatre.take(script[at]);
    }
    theatre.finish();
  }));
}

}  // namespace kvstore::test
