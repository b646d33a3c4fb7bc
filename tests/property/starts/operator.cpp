#include "property/starts/operator.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "raftkit/backup.hpp"
#include "raftkit/detail/text.hpp"

#include "placement/cluster_backup.hpp"
#include "runtime/group.hpp"

namespace raftkit::starts {

namespace {

using testing::chance;

std::string initial_cluster_of(const std::vector<Machine*>& founders) {
  std::string text;
  for (const Machine* each : founders)
    text += (text.empty() ? "" : ",") + each->name + "=" + each->url;
  return text;
}

}  // namespace

void Operator::run() {
  constexpr int steps = 14;
  found();
  for (int step = 0; step < steps; ++step) {
    take_step();
    world_.pass(milliseconds(world_.random.below(2'500)));
    reap();
    if (chance(world_.random, 15)) check();
  }
  for (Machine& each : world_.machines)
    each.is_cut_off = false;
  world_.note("heal the network");
  world_.rewire();
  for (Machine& each : world_.machines) {
    if (!each.unit.initial_cluster_token.empty()) each.start();
  }
  check();
}

Machine& Operator::any_machine() {
  return world_.machines.at(world_.random.below(World::kMachines));
}

Machine* Operator::any_serving() {
  const std::size_t first = world_.random.below(World::kMachines);
  for (std::size_t place = first; place < first + World::kMachines; ++place) {
    Machine& machine = world_.machines.at(place % World::kMachines);
    if (!machine.is_up()) continue;
    const auto written = machine.write({}, ".");
    world_.await(milliseconds(500), [&] { return written->has_value(); });
    if (written->value_or(Errc::timed_out)) return &machine;
  }
  return nullptr;
}

// --- what the operator does

/// A machine without a token has no unit yet.
void Operator::found() {
  founders_ = chance(world_.random, 40) ? 1 : 3;
  std::vector<Machine*> founders;
  for (Machine& each : world_.machines) {
    if (founders.size() < founders_) {
      founders.push_back(&each);
    } else {
      each.unit.initial_cluster_token.clear();
    }
  }
  const bool is_implied = founders_ == 1 && chance(world_.random, 50);
  for (Machine* each : founders) {
    if (!is_implied) each->unit.initial_cluster = initial_cluster_of(founders);
    each->start();
    testing::require(each->is_up(), "founding: ", each->name, " does not start");
  }
  first_founder_ = founders.front()->identity().node;
  testing::require(world_.await(seconds(30), [this] { return any_serving() != nullptr; }),
                   "founding: the cluster does not serve");
  const std::size_t size = 3 + world_.random.below(3);
  for (std::size_t place = founders_; place < size; ++place) {
    if (chance(world_.random, 30)) back_up();
    add(world_.machines.at(place));
  }
  world_.pass(seconds(3));
  if (backup_.empty()) back_up();
}

void Operator::take_step() {
  constexpr std::array steps = {&Operator::stop_some,
                                &Operator::start_some,
                                &Operator::start_some,
                                &Operator::wipe_founder,
                                &Operator::split_network,
                                &Operator::remove_first_founder,
                                &Operator::recover,
                                &Operator::back_up,
                                &Operator::restore,
                                &Operator::choose_side};
  const std::size_t choice = world_.random.below(steps.size() + 1);
  choice == steps.size() ? add(any_machine()) : (this->*steps.at(choice))();
}

void Operator::stop_some() {
  for (Machine& each : world_.machines) {
    if (!each.is_up() || !chance(world_.random, 60)) continue;
    world_.note("kill " + each.name);
    each.kill();
  }
}

void Operator::start_some() {
  for (Machine& each : world_.machines) {
    if (!each.unit.initial_cluster_token.empty() && chance(world_.random, 70)) each.start();
  }
}

/// If all founders of several lose their disks, nothing tells their start from a first one.
void Operator::wipe_founder() {
  Machine& machine = any_machine();
  if (machine.unit.initial_cluster_token.empty() || !machine.unit.initial_join.empty()) return;
  // A founder that was restored has other data, and only founders that await it learn of that.
  const auto keeps_data = [&](Machine& each) {
    return &each != &machine && machine.unit.initial_cluster.contains(each.url) &&
           !each.is_empty() && !wiped_.contains(&each) &&
           (world_.rules.awaits_all_founders ||
            each.unit.initial_cluster == machine.unit.initial_cluster);
  };
  if (machine.unit.initial_cluster.contains(',') &&
      std::ranges::none_of(world_.machines, keeps_data))
    return;
  machine.wipe();
  wiped_.insert(&machine);
  if (chance(world_.random, 60)) machine.start();
}

void Operator::split_network() {
  const std::uint32_t percent = chance(world_.random, 30) ? 0 : 40;
  std::string names;
  for (Machine& each : world_.machines) {
    each.is_cut_off = chance(world_.random, percent);
    if (each.is_cut_off) names += " " + each.name;
  }
  world_.note("cut off:" + names);
  world_.rewire();
}

void Operator::add(Machine& machine) {
  Machine* known = any_serving();
  if (known == nullptr || machine.is_up() || known->is_cut_off != machine.is_cut_off) return;
  world_.note("add " + machine.name + " through " + known->name);
  machine.wipe();
  machine.unit = {};
  machine.unit.initial_cluster_token = known->unit.initial_cluster_token;
  machine.unit.initial_join = config::parse_url_list(known->url).value();
  if (world_.rules.is_placed) return machine.start();
  for (const MembershipPtr members = known->node().status().membership;
       const Member& each : members->members) {
    if (each.peer_urls.front() == machine.url)
      known->node().async_remove(each.id, [](error_code) {});
  }
  world_.pass(milliseconds(300));
  known->node().async_add_learner(machine.url, [](error_code, NodeId) {});
  world_.pass(milliseconds(300));
  machine.start();
  if (!machine.is_up()) return;
  world_.pass(milliseconds(1'200));
  known->node().async_promote(machine.identity().node, [](error_code) {});
  world_.pass(milliseconds(500));
}

void Operator::remove_first_founder() {
  Machine& founder = world_.machines.front();
  if (founders_ > 1 || world_.rules.is_placed) return;
  founder.kill();
  world_.pass(seconds(2));
  Machine* known = any_serving();
  if (known == nullptr) return;
  world_.note("remove the first founder through " + known->name);
  known->node().async_remove(first_founder_, [](error_code) {});
  world_.pass(milliseconds(500));
}

void Operator::recover() {
  Machine& survivor = any_machine();
  if (world_.rules.is_placed || survivor.is_empty()) return;
  if (chance(world_.random, 70)) stop_some();
  survivor.kill();
  world_.note("recover " + survivor.name);
  survivor.unit.force_new_cluster = true;
  survivor.start();
  survivor.unit.force_new_cluster = false;
  ++tally_[survivor.is_up() ? "recoveries" : "refused recoveries"];
}

bool Operator::save(Machine& source, GroupId group, const std::string& path) {
  const auto replica = source.engine().find(group);
  if (replica == nullptr) return false;
  const auto is_saved = std::make_shared<bool>(false);
  auto on_captured = [is_saved, &source, path](error_code failed, auto state) {
    *is_saved = !failed && write_backup(*state, path, {&source.disk});
  };
  replica->capture_current({on_captured, source.engine().executor()});
  return world_.await(milliseconds(500), [&] { return *is_saved; });
}

/// back_up_cluster() blocks, so the operator takes the groups from one host that has them all.
void Operator::back_up() {
  Machine* source = any_serving();
  if (source == nullptr) return;
  const std::string scratch = "/state";
  std::map<std::string, std::string> files;
  placement::Manifest manifest;
  for (GroupId group; group.value < world_.groups(); ++group.value) {
    if (!save(*source, group, scratch)) return;
    manifest.hashes[group] = placement::hash_of_file(source->disk, scratch).value();
    files[world_.rules.is_placed ? manifest.file_of(group) : ""] = source->disk.content(scratch);
  }
  if (world_.rules.is_placed) {
    files[placement::kManifestName] = manifest.text();
    placement::write_saved_hosts(source->disk, "", source->placement()).value();
    files["/HOSTS"] = source->disk.content("/HOSTS");
  }
  world_.note("back up " + source->name);
  backup_ = std::move(files);
  backed_up_ = source;
}

/// The machine that wrote the backup is always a founder, so the restore is no trial.
void Operator::restore() {
  if (backup_.empty()) return;
  std::vector<Machine*> founders = {backed_up_};
  for (const std::size_t size = chance(world_.random, 40) ? 1 : 3; founders.size() < size;) {
    if (Machine& each = any_machine(); !std::ranges::contains(founders, &each))
      founders.push_back(&each);
  }
  if (chance(world_.random, 70)) stop_some();
  config::MemberOptions unit;
  unit.initial_cluster = initial_cluster_of(founders);
  unit.initial_backup = Machine::kBackup;
  if (chance(world_.random, 50)) unit.initial_cluster_token = format_text("t{}", ++words_);
  world_.note("restore on " + unit.initial_cluster + " as " + unit.initial_cluster_token);
  for (Machine* each : founders) {
    each->wipe();
    wiped_.erase(each);
    each->unit = unit;
    each->disk.create_directories(world_.rules.is_placed ? Machine::kBackup : "/backups").value();
    for (const auto& [file, content] : backup_)
      storage::write_file_atomically(
          each->disk, Machine::kBackup + file, std::as_bytes(std::span(content)))
          .value();
  }
  for (Machine* each : founders)
    each->start();
  ++tally_[std::ranges::all_of(founders, &Machine::is_up) ? "restores" : "refused restores"];
}

/// It may well withdraw the verdicts of both sides.
void Operator::choose_side() {
  for (Machine& each : world_.machines) {
    if (each.is_up() || each.is_empty() || chance(world_.random, 30)) continue;
    world_.note("withdraw the verdict of " + each.name);
    each.unit.withdraw_verdict = true;
    each.start();
    each.unit.withdraw_verdict = false;
  }
}

// --- the check

void Operator::reap() {
  for (Machine& each : world_.machines) {
    const auto failure = each.is_up() ? each.failure() : std::nullopt;
    if (!failure) continue;
    world_.note(each.name + " ends: " + failure->message());
    testing::require(*failure != Errc::invariant_violated, "invariants: ", failure->message());
    if (failure->message().contains("has replaced")) ++tally_["verdicts for a replaced side"];
    if (failure->message().contains("both have been")) ++tally_["verdicts for both sides"];
    each.kill();
  }
}

std::vector<Operator::Probe> Operator::probe() {
  std::vector<Probe> probes;
  for (Machine& each : world_.machines) {
    for (GroupId group; each.is_up() && group.value < world_.groups(); ++group.value) {
      const std::string word = format_text("<{}>", ++words_);
      probes.push_back({&each, group, word, each.write(group, word)});
    }
  }
  world_.pass(milliseconds(500));
  for (Probe& each : probes) {
    // A write that is acknowledged later need not be in the reads.
    each.written = std::make_shared<std::optional<Result<void>>>(*each.written);
    each.read = each.machine->read(each.group);
  }
  world_.pass(milliseconds(500));
  std::erase_if(probes, [](const Probe& each) { return !each.serves(); });
  return probes;
}

bool Operator::calls(const Machine& caller, const Machine& callee) const {
  const auto call = caller.last_calls.find(callee.url);
  return caller.is_cut_off == callee.is_cut_off && call != caller.last_calls.end() &&
         call->second + seconds(5) > world_.clock.now();
}

void Operator::check() {
  world_.pass(seconds(8));
  reap();
  const std::vector<Probe> probes = probe();
  ++tally_[probes.empty() ? "checks without service" : "checks with service"];
  for (const Probe& one : probes) {
    for (const Probe& other : probes) {
      const bool differ = one.group == other.group
                              ? !other.read->value()->view().contains(one.word)
                              : one.machine->engine().hub().links().origin() !=
                                    other.machine->engine().hub().links().origin();
      if (differ) ++tally_["pairs that serve two histories"];
      testing::require(!differ || !calls(*one.machine, *other.machine),
                       "two histories: ",
                       one.machine->name,
                       " calls ",
                       other.machine->name,
                       ", and both serve");
    }
  }
}

}  // namespace raftkit::starts
