#include "rpc/cluster_service.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <sstream>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/steady_timer.hpp>

#include "raftkit/config_cluster.hpp"
#include "raftkit/tcp_transport.hpp"

#include "json/json_scanner.hpp"
#include "rpc/access.hpp"
#include "rpc/reconfiguration.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

using etcdserverpb::MemberAddRequest;
using etcdserverpb::MemberAddResponse;
using etcdserverpb::MemberListRequest;
using etcdserverpb::MemberListResponse;
using etcdserverpb::MemberPromoteRequest;
using etcdserverpb::MemberPromoteResponse;
using etcdserverpb::MemberRemoveRequest;
using etcdserverpb::MemberRemoveResponse;
using etcdserverpb::MemberUpdateRequest;
using etcdserverpb::MemberUpdateResponse;
using raftkit::Errc;
using raftkit::Membership;
using raftkit::MembershipPtr;
using raftkit::NodeId;

namespace {

/// Clients refuse a whole answer for one text that is not UTF-8; a name may have been given in some
/// older encoding.
std::string readable(std::string text) {
  if (json::valid_utf8(text) == text) return text;
  std::replace_if(
      text.begin(), text.end(), [](char byte) { return static_cast<signed char>(byte) < 0; }, '?');
  return text;
}

void describe(const Membership& membership,
              const raftkit::Member& known,
              etcdserverpb::Member& member) {
  member.set_id(known.id.value);
  member.set_name(readable(known.name));
  member.set_islearner(membership.is_learner(known.id));
  for (const std::string& url : known.peer_urls)
    member.add_peerurls(readable(url));
  const auto urls = known.attributes.find(std::string(raftkit::kClientUrlsAttribute));
  if (urls == known.attributes.end()) return;
  std::istringstream all(urls->second);
  for (std::string url; std::getline(all, url, ',');)
    member.add_clienturls(readable(url));
}

/// As every answer of this service has them.
template <class Response>
void list(const Membership& membership, Response& response) {
  for (const raftkit::Member& known : membership.members)
    describe(membership, known, *response.add_members());
}

/// etcdctl 3.4 lists the members without credentials for each `--cluster`, so a stranger gets what
/// it needs to connect. A client with a bad token must learn that it has to log in again.
auth::Verdict may_list_members(const auth::Rights& rights) {
  const auth::Verdict verdict = rights.identity();
  const bool is_stranger =
      verdict == auth::Verdict::no_identity || verdict == auth::Verdict::denied;
  return is_stranger ? auth::Verdict::allowed : verdict;
}

/// The members as they were after the call began.
void serve_list(const ServiceContext& context,
                const std::shared_ptr<UnaryCall<MemberListRequest, MemberListResponse>>& call) {
  const auto finish = [&context, call] {
    list(*context.replica.status().membership, call->response);
    if (judge_locally(context, *call->untyped(), needs_user) != auth::Verdict::allowed) {
      for (etcdserverpb::Member& member : *call->response.mutable_members()) {
        member.clear_peerurls();  // Clients skip learners and members without a name, so those
                                  // fields stay.
      }
    }
    call->finish();
  };
  if (call->request.linearizable()) return if_confirmed(context, call, may_list_members, finish);
  if_permitted(context, call, may_list_members, finish);
}

/// One request to change the members, until it is answered. Lives in the callbacks that it waits
/// for.
class Change : public std::enable_shared_from_this<Change> {
 public:
  using Plan = std::function<Reconfiguration(const ClusterView&)>;
  using Done = std::function<void(const Status&, const MembershipPtr&)>;

  Change(const ServiceContext& context, std::shared_ptr<const Call> call, Plan plan, Done done)
      : context_(context),
        call_(std::move(call)),
        plan_(std::move(plan)),
        done_(std::move(done)),
        timer_(call_->executor()),
        deadline_(std::chrono::steady_clock::now() + kPatience + 2 * context.election_timeout) {}

  /// What the others have changed before counts.
  void start() {
    context_.replica.read_index([self = shared_from_this()](raftkit::error_code code) {
      code ? self->fail(code) : self->call_roll();
    });
  }

 private:
  static constexpr std::chrono::seconds kPatience{5};  // as for every request
  static constexpr std::chrono::milliseconds kRetryAfter{50};

  void call_roll() {
    const Status refusal = report(context_, *call_, judge_locally(context_, *call_, needs_root));
    if (!refusal.is_ok()) return done_(refusal, nullptr);
    const MembershipPtr membership = context_.replica.status().membership;
    async_poll_progress(context_.replica,
                        membership->all(),
                        [self = shared_from_this(), membership](const MemberProgress& present) {
                          self->carry_out({*membership,
                                           present,
                                           self->context_.strict_reconfig_check,
                                           self->context_.max_learners});
                        });
  }

  void carry_out(const ClusterView& cluster_view) {
    Reconfiguration made = plan_(cluster_view);
    if (!made.refusal.is_ok()) return done_(made.refusal, nullptr);
    context_.replica.change_membership(
        std::move(made.change),
        [self = shared_from_this()](raftkit::error_code code, const MembershipPtr& membership) {
          code ? self->fail(code) : self->done_({}, membership);
        });
  }

  /// Another change may be under way: then this one was dropped, and comes after it.
  void fail(raftkit::error_code code) {
    const bool may_follow = code == Errc::proposal_dropped &&
                            std::chrono::steady_clock::now() + kRetryAfter < deadline_;
    if (!may_follow) return done_(to_status(raftkit::Error(code)), nullptr);
    timer_.expires_after(kRetryAfter);
    timer_.async_wait([self = shared_from_this()](boost::system::error_code) { self->start(); });
  }

  const ServiceContext& context_;
  const std::shared_ptr<const Call> call_;
  const Plan plan_;
  const Done done_;
  boost::asio::steady_timer timer_;
  const std::chrono::steady_clock::time_point deadline_;
};

/// Answers with the members after the change that `plan` makes of a request.
template <class Request, class Response, class Plan>
Method changing(const ServiceContext& context, Plan plan) {
  return unary<Request, Response>(context, [&context, plan](const auto& call) {
    std::make_shared<Change>(
        context,
        call->untyped(),
        [plan, call](const ClusterView& cluster_view) { return plan(cluster_view, call->request); },
        [call](const Status& refusal, const MembershipPtr& membership) {
          if (!refusal.is_ok()) return call->finish(refusal);
          list(*membership, call->response);
          call->finish();
        })
        ->start();
  });
}

std::vector<std::string> urls_of(const google::protobuf::RepeatedPtrField<std::string>& urls) {
  return normalised({urls.begin(), urls.end()});
}

void serve_addition(const ServiceContext& context,
                    const std::shared_ptr<UnaryCall<MemberAddRequest, MemberAddResponse>>& call) {
  const auto peer_urls = urls_of(call->request.peerurls());
  const std::int64_t now = std::chrono::duration_cast<std::chrono::seconds>(
                               std::chrono::system_clock::now().time_since_epoch())
                               .count();
  const auto id = raftkit::config::added_member_id(peer_urls, now);
  if (!id) return call->finish(to_status(id.error()));
  std::make_shared<Change>(
      context,
      call->untyped(),
      [peer_urls, id = *id, learns = call->request.islearner()](const ClusterView& cluster_view) {
        return add_member(cluster_view, id, peer_urls, learns);
      },
      [call, id = *id](const Status& refusal, const MembershipPtr& membership) {
        if (!refusal.is_ok()) return call->finish(refusal);
        if (const raftkit::Member* added = membership->find(id))
          describe(*membership, *added, *call->response.mutable_member());
        list(*membership, call->response);
        call->finish();
      })
      ->start();
}

}  // namespace

void add_cluster_methods(Methods& methods, const ServiceContext& context) {
  const std::string service = "/etcdserverpb.Cluster/";
  methods.add(service + "MemberList",
              Rule::by_request,
              unary<MemberListRequest, MemberListResponse>(
                  context, [&context](const auto& call) { serve_list(context, call); }));
  methods.add(service + "MemberAdd",
              Rule::root,
              unary<MemberAddRequest, MemberAddResponse>(
                  context, [&context](const auto& call) { serve_addition(context, call); }));
  methods.add(service + "MemberRemove",
              Rule::root,
              changing<MemberRemoveRequest, MemberRemoveResponse>(
                  context, [](const ClusterView& cluster_view, const auto& request) {
                    return remove_member(cluster_view, NodeId{request.id()});
                  }));
  methods.add(service + "MemberUpdate",
              Rule::root,
              changing<MemberUpdateRequest, MemberUpdateResponse>(
                  context, [](const ClusterView& cluster_view, const auto& request) {
                    return update_member(
                        cluster_view, NodeId{request.id()}, urls_of(request.peerurls()));
                  }));
  methods.add(service + "MemberPromote",
              Rule::root,
              changing<MemberPromoteRequest, MemberPromoteResponse>(
                  context, [&context](const ClusterView& cluster_view, const auto& request) {
                    return promote_member(
                        cluster_view, NodeId{request.id()}, context.replica.status().commit);
                  }));
}

}  // namespace kvstore
