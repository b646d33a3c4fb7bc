// A member is removed, and a new one takes its place.
#include <algorithm>
#include <filesystem>
#include <functional>
#include <optional>
#include <stdexcept>
#include <thread>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/fault.hpp"
#include "jepsen-lite/token.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::chrono::seconds kLatestAnswer{30};
constexpr std::chrono::milliseconds kBetweenAttempts{100};

/// What a member says of all members, and has others do to them. It may refuse for a moment, and an
/// answer may be lost.
class Roster {
 public:
  Roster(const std::string& endpoint, std::string token)
      : stub_(etcdserverpb::Cluster::NewStub(connect(endpoint))), token_(std::move(token)) {}

  std::vector<etcdserverpb::Member> members() {
    std::vector<etcdserverpb::Member> members;
    until("list the members", [&] {
      grpc::ClientContext context;
      prepare(context);
      etcdserverpb::MemberListResponse response;
      refusal_ = stub_->MemberList(&context, {}, &response).error_message();
      members.assign(response.members().begin(), response.members().end());
      return !members.empty();
    });
    return members;
  }

  void remove(const std::string& url) {
    until("remove " + url, [&] {
      const auto id = find(url);
      if (!id) return true;
      grpc::ClientContext context;
      prepare(context);
      etcdserverpb::MemberRemoveRequest request;
      request.set_id(*id);
      etcdserverpb::MemberRemoveResponse response;
      refusal_ = stub_->MemberRemove(&context, request, &response).error_message();
      return !find(url);
    });
  }

  void add(const std::string& url, bool is_learner) {
    until("add " + url, [&] {
      if (find(url)) return true;
      grpc::ClientContext context;
      prepare(context);
      etcdserverpb::MemberAddRequest request;
      request.add_peerurls(url);
      request.set_islearner(is_learner);
      etcdserverpb::MemberAddResponse response;
      refusal_ = stub_->MemberAdd(&context, request, &response).error_message();
      return find(url).has_value();
    });
  }

  void promote(const std::string& url) {
    until("promote " + url, [&] {
      grpc::ClientContext context;
      prepare(context);
      etcdserverpb::MemberPromoteRequest request;
      request.set_id(find(url).value_or(0));
      etcdserverpb::MemberPromoteResponse response;
      refusal_ = stub_->MemberPromote(&context, request, &response).error_message();
      return !has_learner();
    });
  }

  /// A learner that is started as a witness has itself converted.
  void await_conversion(const std::string& url) {
    until("see " + url + " become a witness", [&] { return !has_learner(); });
  }

 private:
  bool has_learner() {
    const auto all = members();
    return std::any_of(
        all.begin(), all.end(), [](const etcdserverpb::Member& each) { return each.islearner(); });
  }

  void prepare(grpc::ClientContext& context) const {
    set_deadline(context);
    add_token(context, token_);
  }

  std::optional<std::uint64_t> find(const std::string& url) {
    for (const etcdserverpb::Member& member : members()) {
      if (member.peerurls(0) == url) return member.id();
    }
    return std::nullopt;
  }

  void until(const std::string& what, const std::function<bool()>& attempt) {
    const auto latest = std::chrono::steady_clock::now() + kLatestAnswer;
    while (!attempt()) {
      if (std::chrono::steady_clock::now() > latest)
        throw std::runtime_error("cannot " + what + ": " + refusal_);
      std::this_thread::sleep_for(kBetweenAttempts);
    }
  }

  std::unique_ptr<etcdserverpb::Cluster::Stub> stub_;
  std::string token_;
  std::string refusal_;
};

/// When the new member starts.
enum class NewcomerStart : std::uint8_t { at_once, after_the_round };

class Replacement final : public Fault {
 public:
  Replacement(Scene scene, NewcomerStart start)
      : cluster_(scene.cluster), is_late_(start == NewcomerStart::after_the_round) {}

  std::string begin(Random& random) override {
    const std::size_t some = random() % cluster_.size();
    const bool is_leader = random() % 2 == 0;
    member_ = is_leader ? cluster_.leader().value_or(some) : some;
    is_learner_ = (is_late_ && random() % 2 == 0) || cluster_.is_witness(member_);
    Roster roster = roster_of_another();
    roster.remove(cluster_.peer_url(member_));
    cluster_.kill(member_);
    std::filesystem::remove_all(cluster_.launch(member_).flags.at("data-dir"));
    roster.add(cluster_.peer_url(member_), is_learner_);
    const std::string name = "n" + std::to_string(member_);
    if (is_late_)
      return name + (is_learner_ ? " is a learner" : " is a voter") + " not started yet";
    join(member_, roster.members());
    if (is_learner_) make_voter(roster);
    return name + " is new";
  }
  /// The new one stays.
  void end() override {}
  // A newcomer needs the other members to answer.
  void clean_up() override {
    if (!is_late_) return;
    Roster roster = roster_of_another();
    join(member_, roster.members());
    if (is_learner_) make_voter(roster);
  }
  [[nodiscard]] std::optional<std::vector<std::size_t>> impaired() const override {
    return is_late_ ? std::vector{member_} : std::vector<std::size_t>();
  }

 private:
  [[nodiscard]] Roster roster_of_another() const {
    return Roster(cluster_.endpoint((member_ + 1) % cluster_.data_members()), cluster_.token());
  }

  void make_voter(Roster& roster) const {
    if (cluster_.is_witness(member_))
      roster.await_conversion(cluster_.peer_url(member_));
    else
      roster.promote(cluster_.peer_url(member_));
  }

  void join(std::size_t member, const std::vector<etcdserverpb::Member>& members) {
    std::string initial;
    for (const etcdserverpb::Member& each : members) {
      const std::string name = each.name().empty() ? "n" + std::to_string(member) : each.name();
      initial += (initial.empty() ? "" : ",") + name + "=" + each.peerurls(0);
    }
    cluster_.change_flags(member,
                          {{"initial-cluster", initial}, {"initial-cluster-state", "existing"}});
    cluster_.start(member);
    // A newcomer that cannot ask the others who it is ends, as etcd does. Other faults begin when
    // it knows.
    const std::string identity = cluster_.launch(member).flags.at("data-dir") + "/member/identity";
    const auto latest = std::chrono::steady_clock::now() + kLatestAnswer;
    while (!std::filesystem::exists(identity) && std::chrono::steady_clock::now() < latest) {
      cluster_.check_running();
      std::this_thread::sleep_for(kBetweenAttempts / 10);
    }
  }

  Cluster& cluster_;
  bool is_late_;
  std::size_t member_ = 0;
  bool is_learner_ = false;
};

}  // namespace

std::unique_ptr<Fault> make_replacement(Scene scene) {
  return std::make_unique<Replacement>(scene, NewcomerStart::at_once);
}
std::unique_ptr<Fault> make_late_member(Scene scene) {
  return std::make_unique<Replacement>(scene, NewcomerStart::after_the_round);
}

}  // namespace raftkit::jepsen
