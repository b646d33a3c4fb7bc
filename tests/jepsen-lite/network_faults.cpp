// Links that are cut, lose packets, are slow, or end connections.
#include <algorithm>
#include <numeric>

#include "jepsen-lite/fault.hpp"

namespace raftkit::jepsen {

namespace {

/// Between members; clients reach them all, so that they notice what one says that is cut off.
class Partition final : public Fault {
 public:
  explicit Partition(Scene scene) : scene_(scene) {}

  std::string begin(Random& random) override {
    std::vector<std::size_t> order(scene_.cluster.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::shuffle(order.begin(), order.end(), random);
    const std::uint64_t shape = random() % 6;
    const bool is_leader = random() % 2 == 0;
    // What stands first is alone in some shapes.
    if (const auto leader = scene_.cluster.leader(); leader && is_leader)
      std::iter_swap(order.begin(), std::find(order.begin(), order.end(), *leader));
    const auto half = order.begin() + static_cast<std::ptrdiff_t>(order.size() / 2);
    impaired_ = Members{order.front()};
    switch (shape) {
      case 0:
        return hear_nothing({order.front()}) + ", which others hear";
      case 1:
        return say_nothing({order.front()}) + ", which hears others";
      case 2:
        impaired_ = Members(order.begin(), half);
        return split({order.begin(), half}, {half, order.end()});
      case 3:               // one member is in both halves
        impaired_.reset();  // a leader in either half keeps its majority
        return split({order.begin(), half}, {half + 1, order.end()}) + ", and n" +
               std::to_string(*half) + " reaches both";
      default:
        return split({order.front()}, {order.begin() + 1, order.end()});
    }
  }
  void end() override {
    scene_.machines.links()->change_links(
        [](std::size_t, std::size_t, Link& link) { link.is_cut = false; });
  }
  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return impaired_;
  }

 private:
  using Members = std::vector<std::size_t>;

  static bool has(const Members& members, std::size_t member) {
    return std::find(members.begin(), members.end(), member) != members.end();
  }
  [[nodiscard]] Members others(const Members& members) const {
    Members others;
    for (std::size_t member = 0; member < scene_.cluster.size(); ++member) {
      if (!has(members, member)) others.push_back(member);
    }
    return others;
  }

  void cut(const Members& from, const Members& to) {
    scene_.machines.links()->change_links([&](std::size_t source, std::size_t target, Link& link) {
      link.is_cut = link.is_cut || (has(from, source) && has(to, target));
    });
  }
  std::string split(const Members& left, const Members& right) {
    cut(left, right);
    cut(right, left);
    return names_of(left) + " | " + names_of(right);
  }
  std::string hear_nothing(const Members& members) {
    cut(others(members), members);
    return "nothing reaches " + names_of(members);
  }
  std::string say_nothing(const Members& members) {
    cut(members, others(members));
    return "nothing comes from " + names_of(members);
  }

  Scene scene_;
  std::optional<Members> impaired_;
};

/// Clients have bad links, too.
class BadLinks : public Fault {
 public:
  explicit BadLinks(Scene scene) : scene_(scene) {}

 protected:
  /// Links to and from some members.
  void change(const std::vector<std::size_t>& members, const std::function<void(Link&)>& change) {
    scene_.machines.links()->change_links([&](std::size_t from, std::size_t to, Link& link) {
      for (const std::size_t member : members) {
        if (member == from || member == to) return change(link);
      }
    });
  }
  std::vector<std::size_t> choose(Random& random) { return choose_members(scene_.cluster, random); }
  [[nodiscard]] std::vector<std::size_t> all() const {
    std::vector<std::size_t> members(scene_.cluster.size());
    std::iota(members.begin(), members.end(), std::size_t{0});
    return members;
  }

 private:
  Scene scene_;
};

class Loss final : public BadLinks {
 public:
  using BadLinks::BadLinks;

  std::string begin(Random& random) override {
    const std::uint64_t percent = 3 + random() % 30;
    const auto members = choose(random);
    change(members, [&](Link& link) { link.loss = static_cast<double>(percent) / 100; });
    return std::to_string(percent) + " % of the packets to and from " + names_of(members);
  }
  void end() override {
    change(all(), [](Link& link) { link.loss = 0; });
  }
};

class Delay final : public BadLinks {
 public:
  using BadLinks::BadLinks;

  std::string begin(Random& random) override {
    const std::chrono::milliseconds delay(10 + random() % 300);
    const auto members = choose(random);
    change(members, [&](Link& link) { link.delay = delay; });
    return std::to_string(delay.count()) + " ms to and from " + names_of(members);
  }
  void end() override {
    change(all(), [](Link& link) { link.delay = {}; });
  }
};

class Reset final : public BadLinks {
 public:
  using BadLinks::BadLinks;

  std::string begin(Random& random) override {
    const std::uint64_t thousandth = 1 + random() % 50;
    const auto members = choose(random);
    change(members, [&](Link& link) { link.resets = static_cast<double>(thousandth) / 1000; });
    return "by " + std::to_string(thousandth) + " of 1000 segments to and from " +
           names_of(members);
  }
  void end() override {
    change(all(), [](Link& link) { link.resets = 0; });
  }
};

class Bandwidth final : public BadLinks {
 public:
  using BadLinks::BadLinks;

  std::string begin(Random& random) override {
    const std::uint64_t megabits = 2 + random() % 15;
    const auto members = choose(random);
    change(members, [&](Link& link) { link.bytes_per_second = megabits * 125'000; });
    return std::to_string(megabits) + " Mbit/s to and from " + names_of(members);
  }
  void end() override {
    change(all(), [](Link& link) { link.bytes_per_second = 0; });
  }
};

/// Unlike a cut of all packets one way, it leaves the connections of the other direction working.
class Firewall final : public Fault {
 public:
  explicit Firewall(Scene scene) : scene_(scene) {}

  std::string begin(Random& random) override {
    member_ = choose_members(scene_.cluster, random).front();
    const bool is_inbound = random() % 2 == 0;
    scene_.machines.links()->change_links([&](std::size_t from, std::size_t to, Link& link) {
      if (to >= scene_.cluster.size() || (is_inbound ? to : from) != member_) return;
      const std::string url = scene_.cluster.peer_url(to);
      link.closed_port = static_cast<unsigned>(std::stoul(url.substr(url.rfind(':') + 1)));
    });
    return (is_inbound ? "no peer connection to " : "no peer connection from ") +
           names_of({member_});
  }
  void end() override {
    scene_.machines.links()->change_links(
        [](std::size_t, std::size_t, Link& link) { link.closed_port = 0; });
  }
  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return std::vector{member_};
  }

 private:
  Scene scene_;
  std::size_t member_ = 0;
};

}  // namespace

std::unique_ptr<Fault> make_bandwidth(Scene scene) {
  return std::make_unique<Bandwidth>(scene);
}
std::unique_ptr<Fault> make_firewall(Scene scene) {
  return std::make_unique<Firewall>(scene);
}
std::unique_ptr<Fault> make_partition(Scene scene) {
  return std::make_unique<Partition>(scene);
}
std::unique_ptr<Fault> make_loss(Scene scene) {
  return std::make_unique<Loss>(scene);
}
std::unique_ptr<Fault> make_delay(Scene scene) {
  return std::make_unique<Delay>(scene);
}
std::unique_ptr<Fault> make_reset(Scene scene) {
  return std::make_unique<Reset>(scene);
}

}  // namespace raftkit::jepsen
