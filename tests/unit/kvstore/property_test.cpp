// Random histories, compared with the twin.
#include <algorithm>
#include <array>
#include <deque>
#include <exception>
#include <tuple>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "machine.hpp"
#include "model.hpp"
#include "mvcc/key_counts.hpp"
#include "mvcc/leases.hpp"
#include "mvcc/records.hpp"
#include "random_requests.hpp"
#include "state_machine/validate.hpp"

namespace kvstore::test::property_test {

namespace {

using raftkit::testing::Survivors;

constexpr std::size_t kMaxOperations = 128;
constexpr std::size_t kSmallBuffer = 4096;  // tables and logs change all the time
constexpr std::size_t kUsualBuffer = std::size_t{8} << 20;
constexpr std::size_t kSmallStep = 1;  // each range deletion is left to the background
constexpr std::size_t kUsualStep = std::size_t{1} << 20;

enum class Action : std::uint8_t {
  put,
  erase,
  transact,
  grant,
  revoke,
  checkpoint,
  change_level,
  compact,
  compact_physically,
  end_batch,
  read,
  reopen,
  restore,
  restore_half,
  sync,
  lose_power,
  count,
};

/// What to do, and the seed of how.
using Step = std::tuple<Action, std::uint32_t>;

constexpr Step kRaise = {Action::change_level, 1};
constexpr Step kRollBack = {Action::change_level, 0};
/// A few puts fill a history file.
const mvcc::ValueOptions kSmallFiles = {.file_bytes = 200, .least_garbage_bytes = 0};

void showValue(Action action, std::ostream& os) {
  os << static_cast<int>(action);
}

rc::Gen<std::vector<Step>> scripts() {
  using rc::gen::weightedElement;
  const auto action = weightedElement<Action>({{8, Action::put},
                                               {4, Action::erase},
                                               {6, Action::transact},
                                               {5, Action::grant},
                                               {3, Action::revoke},
                                               {3, Action::checkpoint},
                                               {2, Action::change_level},
                                               {2, Action::compact},
                                               {1, Action::compact_physically},
                                               {8, Action::end_batch},
                                               {2, Action::read},
                                               {1, Action::reopen},
                                               {1, Action::restore},
                                               {1, Action::restore_half},
                                               {1, Action::sync},
                                               {1, Action::lose_power}});
  constexpr double kLonger = 2;
  return rc::gen::scale(kLonger,
                        rc::gen::container<std::vector<Step>>(
                            rc::gen::tuple(action, rc::gen::arbitrary<std::uint32_t>())));
}

/// The store and its twin.
class Run {
 public:
  Run(std::size_t write_buffer_bytes,
      std::size_t step_bytes,
      const mvcc::ValueOptions& values,
      const mvcc::HistoryOptions& history) {
    machine_.set_value_options(values);
    machine_.set_history_options(history);
    machine_.set_write_buffer_bytes(write_buffer_bytes);
    machine_.set_step_bytes(step_bytes);
    machine_.reopen();
  }

  /// Writes each batch of `script` to the disk, which fails after `changes` changes, and then cuts
  /// the power. Returns whether the script has ended before that.
  bool cut_power_after(std::uint64_t changes, const std::vector<Step>& script) {
    machine_.disk().fail_after(changes);
    try {
      for (const Step& step : script) {
        take(step);
        machine_.drain();
      }
    } catch (const std::exception&) {
      // The member would stop here.
    }
    const bool has_ended = machine_.disk().sync_directory("store").has_value();
    forget_batch();
    RandomRequests random(changes);
    lose_power(random);
    return has_ended;
  }

  void take(const Step& step) {
    const auto [action, seed] = step;
    RandomRequests random(seed);
    if (action > Action::compact) end_batch(seed % 3);
    switch (action) {
      case Action::put: {
        const auto request = random.put();
        return validate(request) ? void() : add(request);
      }
      case Action::erase:
        return add(random.erase());
      case Action::transact: {
        const auto request = random.txn(model_.revision());
        return validate(request, kMaxOperations) ? void() : add(request);
      }
      case Action::grant:
        return add(random.grant());
      case Action::revoke:
        return add(random.revoke());
      case Action::checkpoint:
        return add(random.checkpoint());
      case Action::change_level:
        return add(seed % 4 != 0
                       ? level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel))
                       : level_change(FeatureLevelChange::HOLD, number_of(kPreviousReleaseLevel)));
      case Action::compact:
        return add(compaction_at(static_cast<std::int64_t>(
            random.below(static_cast<std::uint64_t>(model_.revision()) + 2))));
      case Action::compact_physically:
        return compact_physically(random);
      case Action::end_batch:
        return;
      case Action::read:
        return compare(random);
      case Action::reopen:
        return reopen();
      case Action::restore:
        return restore(random);
      case Action::restore_half:
        return restore_half(random);
      case Action::sync:
        RC_ASSERT(machine_.sync() == applied_);
        durable_ = applied_;
        return;
      case Action::lose_power:
        return lose_power(random);
      case Action::count:
        return;
    }
  }

  void finish() {
    end_batch(0);
    RandomRequests random(1);
    compare(random);
    reopen();
    compare(random);
    compact_physically(random);
    compare(random);
  }

 private:
  template <class Request>
  void add(const Request& request) {
    batch_.push_back(command_of(request));
    before_.push_back(model_);
    expected_.push_back(encode(model_.apply(request)));
  }
  template <class Response>
  static std::string encode(const Model::Answer<Response>& answer) {
    const auto* response = std::get_if<Response>(&answer);
    const auto bytes = response != nullptr ? encode_response(*response)
                                           : encode_refusal(std::get<RequestError>(answer));
    return std::string(bytes.view());
  }

  void end_batch(std::uint64_t skipped) {
    if (batch_.empty() && skipped == 0) return;
    applied_ += skipped;
    // A transaction that reads history writes what precedes it, so a batch may be lost in part.
    for (Model& model : before_)
      past_[applied_++] = std::move(model);
    past_[applied_] = model_;
    const auto results = machine_.apply(batch_, skipped);
    for (std::size_t at = 0; at < batch_.size(); ++at) {
      if (results[at].view() != expected_[at]) RC_LOG() << batch_[at].DebugString();
      RC_ASSERT(results[at].view() == expected_[at]);
    }
    RC_ASSERT(machine_.applied() == applied_);
    forget_batch();
  }
  void forget_batch() {
    batch_.clear();
    before_.clear();
    expected_.clear();
  }

  void compare(RandomRequests& random) const {
    compare_with(*machine_.view(), model_, random);
    check_census(*machine_.view());
    check_attached(*machine_.view());
    // What somebody still looks at stays as it was, whatever happens to the store.
    for (const auto& [view, model] : held_)
      compare_with(*view, model, random);
  }

  /// What it adds up to decides what may be deleted: all members must have the same.
  static void check_census(const mvcc::View& view) {
    mvcc::Tally counted;
    const auto records = view.raw();
    for (records->Seek(mvcc::tally_key("")); records->Valid() && records->key()[0] == 'n';
         records->Next())
      counted += mvcc::decode_tally(mvcc::view(records->value())).value();
    mvcc::Tally present;
    must(view.scan({"", std::nullopt}, view.revision(), [&](const mvcc::KeyValueView& version) {
      present += mvcc::Tally::of(version);
      return true;
    }));
    RC_ASSERT(counted == present);
  }

  /// Nothing is missing, and nothing is left over.
  static void check_attached(const mvcc::View& view) {
    std::map<std::string, std::string> noted;
    std::map<std::string, std::string> present;
    const auto records = view.raw();
    for (records->SeekToFirst(); records->Valid(); records->Next()) {
      const std::string_view key = mvcc::view(records->key());
      const std::string_view value = mvcc::view(records->value());
      if (key[0] == mvcc::kAttachedTable) noted.emplace(key, value);
      if (key[0] != mvcc::kCurrentTable) continue;
      const auto version = mvcc::decode_version(value).value();
      if (version.info.lease == 0) continue;
      const mvcc::KeyValueView stored = version.of(mvcc::key_of_current(key));
      const mvcc::Attached attached = {.lease = version.info.lease,
                                       .key = stored.key,
                                       .mod_revision = version.info.mod_revision,
                                       .bytes = mvcc::Tally::of(stored).bytes};
      present.emplace(mvcc::attached_key(attached.lease, attached.key), mvcc::encode(attached));
    }
    RC_ASSERT(noted == present);
  }

  static void compare_leases(const mvcc::View& view, const Model& model) {
    Model::Leases leases;
    must(mvcc::scan_leases(view, [&](const mvcc::Lease& lease) {
      leases[lease.id] = lease;
      return true;
    }));
    RC_ASSERT(leases == model.leases());
    for (const std::int64_t lease : {1, 2, 3}) {
      std::vector<std::string> keys;
      must(mvcc::scan_attached(view, lease, [&](std::string_view key) {
        keys.emplace_back(key);
        return true;
      }));
      RC_ASSERT(keys == model.keys_of(lease));
    }
  }

  static void compare_with(const mvcc::View& view, const Model& model, RandomRequests& random) {
    compare_leases(view, model);
    RC_ASSERT(view.revision() == model.revision());
    RC_ASSERT(view.compacted() == model.compacted());
    for (auto revision = model.compacted() - 1; revision <= model.revision() + 1; ++revision)
      compare_read(view, model, everything(revision));
    constexpr int kReads = 30;
    for (int i = 0; i < kReads; ++i)
      compare_read(view, model, random.range(model.revision()));
  }

  static void compare_read(const mvcc::View& view,
                           const Model& model,
                           const RangeRequest& request) {
    const auto real = evaluate(view, request);
    const auto expected = model.read(request);
    if (const auto* response = std::get_if<RangeResponse>(&expected)) {
      if (!real || real->SerializeAsString() != response->SerializeAsString()) {
        RC_LOG() << request.DebugString() << "expected " << response->DebugString() << "found "
                 << (real ? real->DebugString() : real.error().message());
        RC_FAIL("a read differs");
      }
    } else {
      RC_ASSERT(refusal(real) == std::get<RequestError>(expected));
    }
  }

  void compact_physically(RandomRequests& random) {
    if (model_.revision() > model_.compacted() && random.below(2) == 0) {
      const auto revision = model_.revision();
      add(compaction_at(revision));
      end_batch(0);
    }
    hold();
    if (model_.compacted() <= 0) return;
    machine_.wait_until_compacted(model_.compacted());
    auto records = records_of(*machine_.view());
    // A view of before still holds what is gone from the newest.
    RC_ASSERT(records['h'] >= model_.history_records());
    end_batch(1);
    records = records_of(*machine_.view());
    RC_ASSERT(records['h'] == model_.history_records());
    RC_ASSERT(records['r'] == model_.change_records());
  }
  void hold() {
    constexpr std::size_t kMaxHeld = 2;
    held_.emplace_back(machine_.view(), model_);
    if (held_.size() > kMaxHeld) held_.pop_front();
  }

  void reopen() {
    held_.clear();  // a view keeps its database, and so the lock, alive
    machine_.reopen();
    RC_ASSERT(machine_.applied() == applied_);
  }

  void restore(RandomRequests& random) {
    Machine other;
    other.set_value_options({.separate_bytes = std::size_t{1} << random.below(12)});
    other.reopen();
    // Something that must be gone afterwards.
    other.apply({command_of(put_of("a", "other")), command_of(put_of("zz", "other"))});
    const auto piece = std::size_t{1} + random.below(5000);
    const std::string stream = machine_.capture(piece);
    RC_ASSERT(other.restore(stream, applied_, piece).has_value());
    RC_ASSERT(other.applied() == applied_);
    compare_with(*other.view(), model_, random);
    for (auto revision = std::max<std::int64_t>(1, model_.compacted());
         revision <= model_.revision();
         ++revision)
      RC_ASSERT(hash_of(other.view(), revision) == hash_of(machine_.view(), revision));
    other.reopen();
    RC_ASSERT(other.applied() == applied_);
    compare_with(*other.view(), model_, random);
    // And over this one itself: the old database goes when the last view of it goes.
    hold();
    RC_ASSERT(machine_.restore(stream, applied_, piece).has_value());
    durable_ = applied_;
    compare(random);
  }
  void restore_half(RandomRequests& random) {
    std::string stream = machine_.capture();
    stream.resize(random.below(stream.size()));
    RC_ASSERT(machine_.restore(stream, applied_).error() == raftkit::Errc::corrupt_data);
    compare(random);
  }

  void lose_power(RandomRequests& random) {
    held_.clear();
    machine_.lose_power(random.below(1000), static_cast<Survivors>(random.below(5)));
    const auto applied = machine_.applied();
    RC_ASSERT(applied >= durable_);
    RC_ASSERT(applied <= applied_);
    RC_ASSERT(past_.contains(applied));
    applied_ = applied;
    model_ = past_.at(applied);
    compare(random);
  }

  Machine machine_;
  Model model_;
  std::uint64_t applied_ = 0;
  std::uint64_t durable_ = 0;
  std::map<std::uint64_t, Model> past_ = {{0, Model()}};  // by applied index
  std::vector<Command> batch_;
  std::vector<Model> before_;  // each command of the batch
  std::vector<std::string> expected_;
  std::deque<std::pair<std::shared_ptr<const mvcc::View>, Model>> held_;
};

}  // namespace

TEST_CASE("After any history every read answers as the twin does, and power losses cost a suffix",
          "[kvstore][property]") {
  CHECK(rc::check([] {
    const auto script = *scripts();
    const auto buffer = *rc::gen::element(kSmallBuffer, kUsualBuffer);
    const auto step_bytes = *rc::gen::element(kSmallStep, kUsualStep);
    // Every value but the empty one is in a file, and every compaction collects garbage.
    const mvcc::ValueOptions eager = {
        .separate_bytes = 1, .file_bytes = 64, .least_garbage_bytes = 0};
    const auto values = *rc::gen::element(eager, kSmallFiles, mvcc::ValueOptions());
    const mvcc::HistoryOptions history = {.block_bytes = *rc::gen::element<std::size_t>(1, 4096),
                                          .versions_per_anchor = *rc::gen::element(2, 3, 16)};
    Run run(buffer, step_bytes, values, history);
    if (*rc::gen::arbitrary<bool>()) run.take(kRaise);
    for (const Step& step : script)
      run.take(step);
    run.finish();
  }));
}

TEST_CASE("A power cut at any write leaves the twin's history, in the tables and in history files",
          "[kvstore][property][power_loss]") {
  constexpr std::array kActions = {Action::put,
                                   Action::put,
                                   Action::put,
                                   Action::put,
                                   Action::transact,
                                   Action::erase,
                                   Action::end_batch,
                                   Action::end_batch};
  RandomRequests random(Catch::rngSeed());
  std::vector<Step> script;
  // The history begins in the tables, goes on in files, and returns to the tables.
  for (const Step& turn :
       {kRaise, Step{Action::sync, 0}, Step{Action::compact_physically, 1}, kRollBack, kRaise}) {
    for (int i = 0; i < 12; ++i)
      script.emplace_back(kActions.at(random.below(kActions.size())), random.below(1'000'000));
    script.push_back(turn);
  }
  script.emplace_back(Action::compact_physically, 2);

  std::uint64_t changes = 0;
  for (bool has_ended = false; !has_ended; ++changes) {
    INFO("after " << changes << " changes");
    Run run(kSmallBuffer, kUsualStep, kSmallFiles, {.block_bytes = 1, .versions_per_anchor = 3});
    has_ended = run.cut_power_after(changes, script);
    run.finish();
  }
  CHECK(changes > script.size() / 2);
}

}  // namespace kvstore::test::property_test
