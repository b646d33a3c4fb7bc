// Disks that are slow, hang, are full or without power, and clocks that are wrong.
#include <utility>

#include "jepsen-lite/fault.hpp"

namespace raftkit::jepsen {

namespace {

/// Something of some members' machines.
class MachineFault : public Fault {
 public:
  explicit MachineFault(Scene scene) : scene_(scene) {}

  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return members_;
  }

 protected:
  [[nodiscard]] const Scene& scene() const { return scene_; }
  [[nodiscard]] const std::vector<std::size_t>& members() const { return members_; }
  void choose(Random& random) { members_ = choose_members(scene_.cluster, random); }
  void choose_leader(Random& random) {
    const std::size_t some = random() % scene_.cluster.size();
    members_ = {scene_.cluster.leader().value_or(some)};
  }

 private:
  Scene scene_;
  std::vector<std::size_t> members_;
};

class SlowDisk final : public MachineFault {
 public:
  using MachineFault::MachineFault;

  std::string begin(Random& random) override {
    const std::chrono::milliseconds sync(20 + random() % 1500);
    choose(random);
    for (const std::size_t member : members())
      scene().machines.slow_disk_down(member, sync);
    return "a sync takes " + std::to_string(sync.count()) + " ms at " + names_of(members());
  }
  void end() override {
    for (const std::size_t member : members())
      scene().machines.slow_disk_down(member, {});
  }
};

class HangingDisk final : public MachineFault {
 public:
  using MachineFault::MachineFault;

  std::string begin(Random& random) override {
    const bool is_first = !std::exchange(has_happened_, true);
    if (random() % 2 == 0 || is_first)
      choose_leader(random);
    else
      choose(random);
    for (const std::size_t member : members())
      scene().machines.hang_disk(member);
    return names_of(members());
  }
  void end() override {
    for (const std::size_t member : members())
      scene().machines.slow_disk_down(member, {});
  }

 private:
  bool has_happened_ = false;
};

class FullDisk final : public MachineFault {
 public:
  using MachineFault::MachineFault;

  std::string begin(Random& random) override {
    choose(random);
    for (const std::size_t member : members()) {
      scene().cluster.set_disk_full(member, true);
      scene().machines.disk(member).fill();
    }
    return names_of(members());
  }
  void end() override {
    for (const std::size_t member : members()) {
      scene().machines.disk(member).make_room();
      scene().cluster.set_disk_full(member, false);
    }
  }
};

class PowerCut final : public MachineFault {
 public:
  using MachineFault::MachineFault;

  std::string begin(Random& random) override {
    choose(random);
    // As in Nemesis::cut_power().
    for (const std::size_t member : members())
      scene().cluster.freeze(member);
    for (const std::size_t member : members())
      scene().machines.disk(member).cut();
    for (const std::size_t member : members())
      scene().cluster.kill(member);
    return names_of(members());
  }
  void end() override {
    for (const std::size_t member : members()) {
      scene().machines.disk(member).restore();
      scene().cluster.start(member);
    }
  }
};

class ClockJump final : public MachineFault {
 public:
  using MachineFault::MachineFault;

  std::string begin(Random& random) override {
    constexpr std::uint64_t longest = std::chrono::seconds(kLongestClockJump).count();
    const std::chrono::seconds distance(1 + random() % longest);
    const std::chrono::seconds offset = random() % 2 == 0 ? distance : -distance;
    choose(random);
    for (const std::size_t member : members())
      scene().machines.set_clock(member, offset);
    return std::to_string(offset.count()) + " s at " + names_of(members());
  }
  void end() override {
    for (const std::size_t member : members())
      scene().machines.set_clock(member, {});
  }
  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return std::vector<std::size_t>();
  }
};

/// It impairs no member.
class SlowLog final : public MachineFault {
 public:
  using MachineFault::MachineFault;

  std::string begin(Random& random) override {
    const std::chrono::milliseconds write(1'000 + random() % 3'000);
    scene().machines.slow_logs_down(write);
    return "each write of log output takes " + std::to_string(write.count()) + " ms";
  }
  void end() override { scene().machines.slow_logs_down({}); }
};

}  // namespace

std::unique_ptr<Fault> make_slow_log(Scene scene) {
  return std::make_unique<SlowLog>(scene);
}
std::unique_ptr<Fault> make_slow_disk(Scene scene) {
  return std::make_unique<SlowDisk>(scene);
}
std::unique_ptr<Fault> make_hanging_disk(Scene scene) {
  return std::make_unique<HangingDisk>(scene);
}
std::unique_ptr<Fault> make_full_disk(Scene scene) {
  return std::make_unique<FullDisk>(scene);
}
std::unique_ptr<Fault> make_power_cut(Scene scene) {
  return std::make_unique<PowerCut>(scene);
}
std::unique_ptr<Fault> make_clock_jump(Scene scene) {
  return std::make_unique<ClockJump>(scene);
}

}  // namespace raftkit::jepsen
