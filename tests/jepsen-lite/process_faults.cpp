// Processes that stand still or are killed.
#include "jepsen-lite/fault.hpp"

namespace raftkit::jepsen {

namespace {

class Pause final : public Fault {
 public:
  explicit Pause(Scene scene) : cluster_(scene.cluster) {}

  std::string begin(Random& random) override {
    members_ = choose_members(cluster_, random);
    for (const std::size_t member : members_)
      cluster_.pause(member);
    return names_of(members_);
  }
  /// Those that have been killed meanwhile run again, and are not paused.
  void end() override {
    for (const std::size_t member : members_)
      cluster_.resume(member);
  }
  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return members_;
  }

 private:
  Cluster& cluster_;
  std::vector<std::size_t> members_;
};

class Kill final : public Fault {
 public:
  explicit Kill(Scene scene) : cluster_(scene.cluster) {}

  std::string begin(Random& random) override {
    members_ = choose_members(cluster_, random);
    for (const std::size_t member : members_)
      cluster_.kill(member);
    return names_of(members_);
  }
  void end() override {
    for (const std::size_t member : members_)
      cluster_.start(member);
  }
  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return members_;
  }

 private:
  Cluster& cluster_;
  std::vector<std::size_t> members_;
};

}  // namespace

std::unique_ptr<Fault> make_pause(Scene scene) {
  return std::make_unique<Pause>(scene);
}
std::unique_ptr<Fault> make_kill(Scene scene) {
  return std::make_unique<Kill>(scene);
}

}  // namespace raftkit::jepsen
