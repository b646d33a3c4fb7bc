#include "control/operations.hpp"

#include "base/no_throw.hpp"
#include "base/records.hpp"
#include "base/thread_posix.hpp"
#include "control/local_socket.hpp"
#include "control/operation.hpp"

namespace raftkit::control {

namespace {

/// Progress may be dropped while the tool does not read, but no other reply may.
void deliver(Connection& client, const Reply& reply) {
  std::string frame = frame_of(base::encode_record(reply));
  if (reply.is_last()) return client.finish(std::move(frame));
  reply.file ? client.send(std::move(frame)) : client.offer(std::move(frame));
}

}  // namespace

void Operations::serve_peers() {
  using Answer = runtime::HostRequests::Reply;
  const auto report = [self = shared_from_this()](NodeId, const Bytes&, Answer answer) {
    answer(base::encode_record(self->target_.make_report()));
  };
  const auto operate = [self = shared_from_this()](NodeId from, const Bytes& bytes, Answer answer) {
    if (bytes.size() > 2 * kMaxRequestBytes) return answer(Errc::message_too_large);
    auto request = base::decode_record<Request>(bytes);
    if (request) request->origin += ", through " + to_string(from);
    self->start(
        request,
        nullptr,
        [engine = self->target_.engine,
         own = std::make_shared<Answer>(std::move(answer))](const Reply& reply) {
          engine->in_strand({nullptr, [own, reply] { (*own)(base::encode_record(reply)); }});
        });
  };
  target_.engine->in_strand(
      {nullptr, [this, report, operate] {
         if (target_.engine->is_finished()) return;
         target_.engine->host_requests().serve(runtime::Topic::report, report);
         if (target_.options.is_enabled)
           target_.engine->host_requests().serve(runtime::Topic::operation, operate);
       }});
}

std::shared_ptr<Connection> Operations::open(Stream::Socket socket) {
  const auto caller = identify_caller(socket.native_handle());
  const boost::asio::any_io_executor executor = socket.get_executor();
  auto connection = std::make_shared<Connection>(std::move(socket));
  if (!caller) {
    if (!has_refused_user_.exchange(true))
      target_.events->log(LogLevel::warn, "control_failed", caller.error().message());
    connection->finish(
        frame_of(base::encode_record(Reply{Reply::Kind::failed, caller.error().message()})));
    return nullptr;
  }
  const Send send =
      [self = shared_from_this(), executor, weak = std::weak_ptr(connection)](const Reply& reply) {
        self->post(executor, [weak, reply] {
          if (const auto client = weak.lock()) deliver(*client, reply);
        });
      };
  connection->start([this,
                     send,
                     origin = *caller,
                     received = std::string(),
                     files = std::make_shared<ToolDisk>(send)](Connection& client,
                                                               std::string_view bytes) mutable {
    const bool has_begun = client.has_work();
    const auto frame =
        take_frame(received.append(bytes), has_begun ? kMaxFileAnswerBytes : kMaxRequestBytes);
    if (frame && !*frame) return true;
    const Result<Bytes> record = frame ? Result<Bytes>(frame->value()) : frame.error();
    if (has_begun) {
      files->on_answer(base::decode_record<FileAnswer>(record));
      if (!frame) client.close();
      return frame.has_value();
    }
    auto request = base::decode_record<Request>(record);
    if (request) request->origin = origin;
    client.await(start(request, files, send));
    return true;  // The end of the stream cancels the operation.
  });
  return connection;
}

std::stop_source Operations::start(const Result<Request>& request,
                                   const std::shared_ptr<ToolDisk>& files,
                                   const Send& send) {
  constexpr std::ptrdiff_t threads_per_lane = 8;
  const auto started = base::no_throw(Errc::overloaded, [&]() -> Result<std::stop_source> {
    const auto verb = request ? verb_of(*request) : request.error();
    if (!verb) return verb.error();
    Lane lane = verb->scope == Verb::Scope::view ? Lane::views : Lane::changes;
    if (verb->name == "wait") lane = Lane::waits;
    Operation::Tool tool{nullptr, request->opens_files ? files : nullptr};
    if (files != nullptr)
      tool.progress = [send](const std::string& text) {
        send({Reply::Kind::progress, text_of(text)});
      };

    const std::lock_guard lock(mutex_);
    if (phase_ != Phase::open) return Error(Errc::stopped, "the member is stopping");
    running_.remove_if(
        [](const Running& each) { return each.has_ended || !each.thread.joinable(); });
    const auto counts = [&](const Running& each) { return each.lane == lane && each.holds_place; };
    if (std::ranges::count_if(running_, counts) >= threads_per_lane)
      return Error(Errc::overloaded,
                   "8 commands of this kind are running: wait for one, or interrupt it");
    Running& own = running_.emplace_back();
    own.lane = lane;
    const base::SignalsBlocked blocked;
    own.thread = std::jthread([this, &own, request, send, tool](const std::stop_token& stop) {
      if (tool.files != nullptr) tool.files->end_with(stop);
      const Reply reply = Operation(target_, *request, stop, tool).run();
      own.holds_place = false;
      send(reply);
      own.has_ended = true;
    });
    return own.thread.get_stop_source();
  });
  if (!started) send({Reply::Kind::failed, text_of(started.error().message())});
  return started ? *started : std::stop_source();
}

/// The thread of a cancelled backup may still report its progress.
void Operations::post(const boost::asio::any_io_executor& to, std::function<void()> work) {
  const std::lock_guard lock(mutex_);
  if (phase_ != Phase::closed) boost::asio::post(to, std::move(work));
}

void Operations::close() {
  std::unique_lock lock(mutex_);
  phase_ = Phase::closing;
  std::list<Running> ending = std::exchange(running_, {});
  lock.unlock();
  ending.clear();
  lock.lock();
  phase_ = Phase::closed;
}

}  // namespace raftkit::control
