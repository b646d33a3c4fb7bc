#include "raftkit/session_client.hpp"

#include <string>

#include "runtime/group.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

std::shared_ptr<ClusterClock> make_cluster_clock() {
  return std::make_shared<ClusterClock>([] {
    const auto since_boot = steady_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(since_boot).count());
  });
}

namespace {

constexpr milliseconds kLongestRetry = std::chrono::hours(24 * 30);

std::shared_ptr<runtime::SessionLink> link_to(const boost::asio::any_io_executor& executor,
                                              const std::shared_ptr<runtime::Group>& group,
                                              std::shared_ptr<ClusterClock> clock) {
  return std::make_shared<runtime::SessionLink>(
      runtime::SessionLink{executor,
                           boost::asio::make_strand(executor),
                           std::make_shared<runtime::LocalRoute>(group, std::move(clock))});
}

/// `link` is a result of link_to().
Result<std::uint32_t> check_for(const runtime::SessionLink& link, const SessionRequest& request) {
  return dynamic_cast<const runtime::LocalRoute&>(*link.route).check(request);
}

}  // namespace

Result<void> SessionClientOptions::validate() const {
  if (auto fits = session.validate(); !fits) return fits;
  if (retry_for >= milliseconds(0) && retry_for <= kLongestRetry) return {};
  return Error(Errc::invalid_option,
               "retry_for in milliseconds = " + std::to_string(retry_for.count()) +
                   ", but it must be from 0 to " + std::to_string(kLongestRetry.count()));
}

class Session::Impl : public runtime::SessionCommands {
 public:
  using SessionCommands::SessionCommands;
};

Session::Session(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Session::Session(Node& node,
                 std::shared_ptr<ClusterClock> clock,
                 const SessionClientOptions& options)
    : impl_(std::make_shared<Impl>(
          link_to(node.executor(), node.impl_, std::move(clock)), options, SessionId{0})) {}

SessionId Session::id() const {
  return impl_->id();
}

boost::asio::any_io_executor Session::executor_of(const Node& node) {
  return node.executor();
}

boost::asio::any_io_executor Session::executor_of(const std::shared_ptr<Impl>& impl) {
  return impl->link().executor;
}

void Session::open(Node& node,
                   std::shared_ptr<ClusterClock> clock,
                   const SessionClientOptions& options,
                   detail::Completion<error_code, Session> done) {
  if (clock == nullptr) return done(Errc::invalid_argument, Session());
  if (auto fits = options.validate(); !fits) return done(fits.error().code(), Session());
  const auto link = link_to(node.executor(), node.impl_, std::move(clock));
  runtime::attempt(link,
                   {OpenSession{options.session}, steady_clock::now() + options.retry_for},
                   [link, options, done = std::move(done)](error_code code,
                                                           const SessionAnswer& answer) mutable {
                     if (code) return done(code, Session());
                     auto impl =
                         std::make_shared<Impl>(link, options, SessionId{answer.index.value});
                     impl->arm_keep_alive();
                     done({}, Session(std::move(impl)));
                   });
}

void Session::forward(Node& node,
                      std::shared_ptr<ClusterClock> clock,
                      SessionRequest request,
                      detail::Completion<error_code, ProposeResult> done) {
  if (node.impl_->is_witness()) return done(Errc::is_witness, {});
  const auto link = link_to(node.executor(), node.impl_, std::move(clock));
  const auto version = check_for(*link, request);
  if (!version) return done(version.error().code(), {});
  runtime::SessionAttempts once{std::move(request), {}, *version, done.call()};
  runtime::attempt(link,
                   std::move(once),
                   [done = std::move(done)](error_code code, const SessionAnswer& given) mutable {
                     done(code, {given.index, given.response});
                   });
}

void Session::propose(const std::shared_ptr<Impl>& impl,
                      Bytes command,
                      detail::Completion<error_code, ProposeResult> done) {
  const auto version = check_for(impl->link(), PlainCommand{command});
  if (!version) return done(version.error().code(), {});
  boost::asio::post(
      impl->link().strand,
      [impl, command = std::move(command), version = *version, done = std::move(done)]() mutable {
        impl->propose(std::move(command), version, std::move(done));
      });
}

void Session::close(const std::shared_ptr<Impl>& impl, detail::Completion<error_code> done) {
  impl->close(std::move(done));
}

}  // namespace raftkit
