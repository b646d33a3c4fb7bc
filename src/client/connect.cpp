// The threads of a client outside the cluster, and the channel that takes its calls to them.
#include <thread>

#include <boost/asio/io_context.hpp>

#include "raftkit/client.hpp"
#include "raftkit/detail/text.hpp"

#include "base/envelope.hpp"
#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"
#include "client/http_network.hpp"
#include "client/remote.hpp"
#include "runtime/memory_shares.hpp"
#include "typed/formats.hpp"

namespace raftkit {

namespace client {

namespace {

/// An io_context whose thread runs until finish(), and then until it has no more work.
class Loop {
 public:
  explicit Loop(const char* name) : thread_(base::start_thread(name, [io = io_] { io->run(); })) {}
  Loop(const Loop&) = delete;
  Loop(Loop&&) = delete;
  Loop& operator=(const Loop&) = delete;
  Loop& operator=(Loop&&) = delete;
  ~Loop() { finish(); }

  [[nodiscard]] boost::asio::io_context::executor_type executor() const {
    return io_->get_executor();
  }
  /// A callback may hold the last copy of its client.
  void finish() {
    work_.reset();
    if (thread_.joinable()) executor().running_in_this_thread() ? thread_.detach() : thread_.join();
  }

 private:
  std::shared_ptr<boost::asio::io_context> io_ = std::make_shared<boost::asio::io_context>();
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_->get_executor()};
  std::thread thread_;
};

class RemoteChannel final : public detail::Channel {
 public:
  RemoteChannel(const std::vector<std::string>& urls,
                const ClientOptions& options,
                std::shared_ptr<Tls> tls)
      : network_(loop_.executor(), std::move(tls)),
        remote_(network_, urls, options.cluster, options.retry_for) {}
  RemoteChannel(const RemoteChannel&) = delete;
  RemoteChannel(RemoteChannel&&) = delete;
  RemoteChannel& operator=(const RemoteChannel&) = delete;
  RemoteChannel& operator=(RemoteChannel&&) = delete;
  /// All calls get their answers first.
  ~RemoteChannel() override {
    boost::asio::post(loop_.executor(), [this] {
      remote_.close();
      network_.close();
    });
    loop_.finish();
    callbacks_.finish();
  }

  /// The destructor waits for the network's thread, on which a handler of Asio can hold the last
  /// copy.
  static void destroy(RemoteChannel* last) {
    std::unique_ptr<RemoteChannel> channel(last);
    if (last->loop_.executor().running_in_this_thread())
      boost::asio::post(last->callbacks_.executor(), [channel = std::move(channel)] {});
  }

  [[nodiscard]] Result<Answers> connect(std::chrono::milliseconds timeout) {
    const detail::Awaited<Answers> awaited;
    boost::asio::post(loop_.executor(),
                      [this, timeout, awaited] { remote_.directory().connect(timeout, awaited); });
    auto cluster = awaited.wait({});
    if (!cluster) return cluster;
    groups_ = {cluster->first_group, cluster->groups};
    max_command_bytes_ = cluster->max_command_bytes;
    return cluster;
  }

  [[nodiscard]] Result<detail::KeyGroups> key_groups() const override { return groups_; }

 private:
  /// The completion handler of all calls.
  struct Answering {
    void operator()(error_code failed, ProposeResult done) {
      (*this)(failed ? Result<Bytes>(Error(failed, std::string(done.result.view())))
                     : base::take_answer(done.result));
    }
    void operator()(Result<Bytes> result) {
      channel->memory_.give_back(group, bytes);
      // Only a host can tell that nothing has changed.
      if (!result && result.error() == Errc::timed_out &&
          std::chrono::steady_clock::now() >= silent_from)
        result = Error(Errc::no_leader, "no host has said in time whether the answer has changed");
      // A caller's own timeout knows no cause.
      if (!result && result.error().detail().empty() && result.error() != Errc::stopped &&
          channel->loop_.executor().running_in_this_thread() &&
          !channel->remote_.directory().is_any_up())
        result = Error(result.error().code(), channel->remote_.directory().troubles());
      channel->give(std::move(result), std::move(answer));
    }

    RemoteChannel* channel;
    GroupId group;
    std::size_t bytes;
    detail::Answer<Bytes> answer;
    std::chrono::steady_clock::time_point silent_from =
        std::chrono::steady_clock::time_point::max();
  };

  void start(Sealed call, const CallLimits& limits, detail::Answer<Bytes> answer) override {
    constexpr std::size_t bytes_per_call = 1'024;
    constexpr std::chrono::seconds grace_of_watch{1};
    if (call.term && call.is_command)
      return refuse(Error(Errc::not_supported, "only a host can call in_term()"),
                    std::move(answer));
    if (call.envelope.size() > max_command_bytes_) {
      return refuse(
          Error(Errc::command_too_large,
                format_text("the request has {} bytes, and the cluster's max_command_bytes is {}",
                            call.envelope.size(),
                            max_command_bytes_)),
          std::move(answer));
    }
    const std::size_t bytes =
        call.envelope.size() + call.known.value_or(Bytes()).size() + bytes_per_call;
    if (!memory_.take(call.group, bytes)) return refuse(Errc::overloaded, std::move(answer));
    detail::AtOnce<Answering> handler{{this, call.group, bytes, std::move(answer)}};
    if (call.is_command) {
      runtime::SessionRoute::Done done(
          with_limits(limits, std::move(handler)), loop_.executor(), detail::Effect::write);
      return boost::asio::post(
          loop_.executor(), [this, call = std::move(call), done = std::move(done)]() mutable {
            remote_.propose(call.group, std::move(call.envelope), std::move(done));
          });
    }
    CallLimits own = limits;
    std::optional<std::chrono::steady_clock::time_point> end;
    if (call.known && limits.timeout) {
      own.timeout = std::min<std::chrono::nanoseconds>(*limits.timeout, std::chrono::years(1)) +
                    grace_of_watch;
      handler.silent_from = std::chrono::steady_clock::now() + *own.timeout;
      end = handler.silent_from - grace_of_watch;
    }
    Remote::Seen done(with_limits(own, std::move(handler)), loop_.executor(), detail::Effect::read);
    boost::asio::post(
        loop_.executor(), [this, call = std::move(call), end, done = std::move(done)]() mutable {
          call.known ? remote_.watch(call.group, call.envelope, *call.known, end, std::move(done))
                     : remote_.query(call.group, call.envelope, std::move(done));
        });
  }

  void give(Result<Bytes> result, detail::Answer<Bytes> answer) {
    if (!answer.is_callback) return answer.give(std::move(result));
    boost::asio::post(callbacks_.executor(),
                      [give = std::move(answer.give), result = std::move(result)]() mutable {
                        give(std::move(result));
                      });
  }
  void refuse(Error why, detail::Answer<Bytes> answer) override {
    give(std::move(why), std::move(answer));
  }
  [[nodiscard]] Result<void> check_may_block(GroupId /*group*/) const override { return {}; }

  Loop callbacks_{"raft-callbacks"};
  Loop loop_{"raft-client"};
  HttpNetwork network_;
  Remote remote_;
  runtime::MemoryShares memory_{std::size_t{512} << 20};
  detail::KeyGroups groups_;
  std::uint64_t max_command_bytes_ = 0;
};

/// Another program's requests may have the same numbers, and even decode.
Result<void> check_layouts(const Answers& cluster,
                           std::span<const detail::RequestType* const> requests) {
  for (const detail::RequestType* request : requests) {
    const auto theirs = cluster.layouts.find(request->number);
    if (theirs == cluster.layouts.end() ||
        typed::is_same_layout(theirs->second, typed::line_of(*request, request->since)))
      continue;
    return Error(Errc::protocol_mismatch,
                 format_text("the cluster's request with the number {} has other fields or another "
                             "answer than {}; check the URLs, and the versions of new fields",
                             request->number,
                             typed::name_in(request->signature)));
  }
  return {};
}

}  // namespace

}  // namespace client

Result<std::shared_ptr<detail::Channel>> detail::connect_channel(
    std::string_view urls,
    const ClientOptions& options,
    std::span<const RequestType* const> requests) {
  if (auto fits = SessionClientOptions{.retry_for = options.retry_for}.validate(); !fits)
    return std::move(fits).error();
  std::vector<std::string> given;
  bool has_https = false;
  for (const std::string& text : transport::split(urls)) {
    const auto url = transport::parse_url(text);
    if (!url) return url.error();
    if (!url->is_encrypted && options.tls != TlsOptions())
      return Error(Errc::invalid_option,
                   text + " would not use the options for TLS; write https://");
    has_https = has_https || url->is_encrypted;
    given.push_back(to_string(*url));
  }
  if (given.empty())
    return Error(Errc::invalid_option, "connect() needs the client URL of at least one host");
  auto tls = has_https
                 ? Tls::open(options.tls, options.log_sink ? options.log_sink : null_log_sink())
                 : std::shared_ptr<Tls>();
  if (!tls) return std::move(tls).error();
  return base::no_throw(Errc::overloaded, [&]() -> Result<std::shared_ptr<Channel>> {
    std::shared_ptr<client::RemoteChannel> channel(
        std::make_unique<client::RemoteChannel>(given, options, *std::move(tls)).release(),
        client::RemoteChannel::destroy);
    const auto cluster = channel->connect(options.connect_timeout);
    if (!cluster) return cluster.error();
    if (auto fits = client::check_layouts(*cluster, requests); !fits)
      return std::move(fits).error();
    return channel;
  });
}

}  // namespace raftkit
