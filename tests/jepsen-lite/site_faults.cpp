// The loss of a site or of the witness, and the time for which it stops writes.
// The first half of the data members is one site, and the second half is the other.
#include <algorithm>
#include <array>
#include <cstdio>
#include <future>
#include <map>
#include <stdexcept>
#include <utility>

#include "jepsen-lite/fault.hpp"
#include "jepsen-lite/reliance.hpp"
#include "jepsen-lite/survivor_client.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::chrono::seconds kLatestWrite{30};

enum class Lost : std::uint8_t { leaders_site, other_site, witness, link };
enum class LostBy : std::uint8_t { kill, power_cut, freeze, partition };

constexpr std::array kLostNames = {
    "the leader's site", "the other site", "the witness", "the link between the sites"};
constexpr std::array kLostByNames = {"kill", "power cut", "freeze", "partition"};

class SiteLoss final : public Fault {
 public:
  explicit SiteLoss(Scene scene) : scene_(scene), reliance_(scene.cluster) {}

  std::string begin(Random& random) override {
    choose_kind(random);
    const bool restarts = random() % 3 == 0 && lost_ != Lost::witness && lost_ != Lost::link;
    const bool restarts_without_power = random() % 2 == 0;
    prepare();
    const std::string what = kind() + " (" + names_of(victims_) + ")";
    const auto gap = lose();
    if (!was_in_step_) return what + "; the sites were no longer in step";
    if (!gap) throw std::runtime_error("no write succeeds after the loss of " + what);
    gaps_[kind()].push_back(*gap);
    client_->check_watch();
    check_survivors();
    std::string result = what + " stops writes for " + std::to_string(gap->count()) + " ms";
    if (!restarts) return result;
    restart_survivors(restarts_without_power);
    return result + "; the remaining site serves again after a " +
           (restarts_without_power ? "power cut" : "kill");
  }

  void end() override {
    scene_.machines.links()->change_links(
        [](std::size_t, std::size_t, Link& link) { link.is_cut = false; });
    for (const std::size_t member : victims_) {
      if (by_ == LostBy::power_cut) scene_.machines.disk(member).restore();
      if (scene_.cluster.is_running(member))
        scene_.cluster.resume(member);
      else
        scene_.cluster.start(member);
    }
  }

  void clean_up() override {
    client_->check_lease();
    client_->revoke_lease();
    client_.reset();
  }

  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return victims_;
  }

  [[nodiscard]] bool report() const override {
    bool is_within_bound = true;
    for (const auto& [name, gaps] : gaps_) {
      std::string list;
      for (const std::chrono::milliseconds gap : gaps)
        list += " " + std::to_string(gap.count());
      const bool is_too_long =
          scene_.longest_gap && *std::max_element(gaps.begin(), gaps.end()) > *scene_.longest_gap;
      std::printf("gaps in ms after the loss of %s:%s%s\n",
                  name.c_str(),
                  list.c_str(),
                  is_too_long ? "; that exceeds --longest-gap" : "");
      is_within_bound = is_within_bound && !is_too_long;
    }
    return is_within_bound;
  }

 private:
  using Members = std::vector<std::size_t>;

  /// Thirteen rounds cover all kinds: three victims times four ways, and then the link.
  void choose_kind(Random& random) {
    constexpr std::size_t victims = 3;
    constexpr std::size_t pairs = victims * kLostByNames.size();
    const std::size_t some_way = random() % kLostByNames.size();
    const std::size_t step = rounds_++ % (pairs + 1);
    if (step == 0) first_way_ = some_way;
    lost_ = step == pairs ? Lost::link : static_cast<Lost>(step % victims);
    by_ = step == pairs ? LostBy::partition
                        : static_cast<LostBy>((first_way_ + step) % kLostByNames.size());
  }

  [[nodiscard]] std::string kind() const {
    return std::string(kLostNames.at(static_cast<std::size_t>(lost_))) + " by " +
           kLostByNames.at(static_cast<std::size_t>(by_));
  }

  /// Starts over if the leader changes while the client connects.
  void prepare() {
    std::size_t leader = reliance_.await_in_step();
    while (true) {
      choose_victims(leader);
      client_.emplace(scene_.cluster, survivors_, "site/" + std::to_string(++clients_));
      const std::size_t current = reliance_.await_in_step();
      if (current == std::exchange(leader, current)) return;
      client_->revoke_lease();
    }
  }

  void choose_victims(std::size_t leader) {
    const std::size_t data_members = scene_.cluster.data_members();
    const auto site_of = [&](std::size_t member) { return 2 * member / data_members; };
    victims_.clear();
    survivors_.clear();
    for (std::size_t member = 0; member < data_members; ++member) {
      const bool is_with_leader = site_of(member) == site_of(leader);
      const bool is_lost =
          lost_ != Lost::witness && is_with_leader == (lost_ == Lost::leaders_site);
      (is_lost ? victims_ : survivors_).push_back(member);
    }
    if (lost_ == Lost::witness) victims_ = {data_members};
  }

  /// Returns the time from the start of the loss until a put that began after it is acknowledged.
  std::optional<std::chrono::milliseconds> lose() {
    const auto begin = std::chrono::steady_clock::now();
    // A machine without power does not close its connections.
    if (by_ == LostBy::partition || by_ == LostBy::power_cut) cut_links();
    if (by_ != LostBy::partition) freeze(victims_);
    // A slow follower can make the leader rely on the witness just before the loss.
    was_in_step_ = !reliance_.has_relied(victims_);
    auto writing = std::async(std::launch::async, [this] { return client_->write(kLatestWrite); });
    if (by_ == LostBy::kill || by_ == LostBy::power_cut) kill(victims_, by_ == LostBy::power_cut);
    const auto acknowledged = writing.get();
    if (!acknowledged) return std::nullopt;
    return std::chrono::ceil<std::chrono::milliseconds>(*acknowledged - begin);
  }

  /// Clients still reach all members, so they notice if a lost site answers wrongly.
  void cut_links() {
    const std::size_t hosts =
        lost_ == Lost::link ? scene_.cluster.data_members() : scene_.cluster.size();
    const auto is_victim = [&](std::size_t host) {
      return std::find(victims_.begin(), victims_.end(), host) != victims_.end();
    };
    scene_.machines.links()->change_links([&](std::size_t from, std::size_t to, Link& link) {
      link.is_cut = from < hosts && to < hosts && is_victim(from) != is_victim(to);
    });
  }

  /// Stops all members before it waits for any, so that the site fails as a whole.
  void freeze(const Members& members) {
    for (const std::size_t member : members)
      scene_.cluster.pause(member);
    for (const std::size_t member : members)
      scene_.cluster.freeze(member);
  }

  void kill(const Members& members, bool cuts_power) {
    for (const std::size_t member : members) {
      if (cuts_power) scene_.machines.disk(member).cut();
      scene_.cluster.kill(member);
    }
  }

  void check_survivors() {
    client_->check_lease();
    if (lost_ == Lost::witness)
      reliance_.await_in_step();
    else
      reliance_.await_reliance(survivors_);
  }

  /// The witness must not be ahead of what the remaining site has on its disks.
  void restart_survivors(bool cuts_power) {
    freeze(survivors_);
    kill(survivors_, cuts_power);
    for (const std::size_t member : survivors_) {
      if (cuts_power) scene_.machines.disk(member).restore();
      scene_.cluster.start(member);
    }
    if (!client_->write(2 * kLatestWrite)) {
      throw std::runtime_error("no write succeeds after the loss of " + kind() +
                               " and a restart of " + names_of(survivors_));
    }
    check_survivors();
  }

  Scene scene_;
  RelianceObserver reliance_;
  std::size_t rounds_ = 0;
  std::size_t clients_ = 0;
  std::size_t first_way_ = 0;
  Lost lost_ = Lost::leaders_site;
  LostBy by_ = LostBy::kill;
  bool was_in_step_ = true;
  Members victims_;
  Members survivors_;  // only data members
  std::optional<SurvivorClient> client_;
  std::map<std::string, std::vector<std::chrono::milliseconds>> gaps_;  // by kind
};

}  // namespace

std::unique_ptr<Fault> make_site_loss(Scene scene) {
  return std::make_unique<SiteLoss>(scene);
}

}  // namespace raftkit::jepsen
