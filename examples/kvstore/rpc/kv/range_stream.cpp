#include "rpc/kv/range_stream.hpp"

#include <chrono>
#include <memory>
#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "auth/permissions.hpp"
#include "rpc/access.hpp"
#include "rpc/kv/scan.hpp"
#include "rpc/propose.hpp"
#include "rpc/status.hpp"
#include "rpc/unary_call.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/ranges.hpp"
#include "state_machine/reads.hpp"
#include "state_machine/validate.hpp"

namespace kvstore {
namespace {

using etcdserverpb::RangeRequest;
using raftkit::Result;

Status check_streamable(const RangeRequest& request) {
  if (const auto refused = validate(request)) return to_status(*refused);
  if (request.sort_order() == RangeRequest::DESCEND ||
      (request.sort_order() == RangeRequest::ASCEND && request.sort_target() != RangeRequest::KEY))
    return {StatusCode::unimplemented,
            "kvstore: RangeStream sorts only ascending by key; use Range"};
  if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
      request.min_create_revision() != 0 || request.max_create_revision() != 0)
    return {StatusCode::unimplemented, "kvstore: RangeStream has no revision filters; use Range"};
  return {};
}

/// Reads one range piece by piece. Owner: one thread at a time.
class RangePieces {
 public:
  RangeRequest request;

  /// Only the last piece has a header. Errors: as evaluate().
  Result<etcdserverpb::RangeResponse> next(const std::shared_ptr<const mvcc::View>& newest,
                                           Meter& meter) {
    if (first_revision_ == 0) {
      first_revision_ = newest->revision();
      if (request.revision() <= 0) request.set_revision(first_revision_);
      rest_ = request.key();
    }
    if (auto readable = check_revision(ViewReader(*newest), request); !readable)
      return readable.error();
    if (request.count_only() || request.range_end().empty())
      return evaluate(*newest, request, &meter);
    if (view_ == nullptr) view_ = newest;

    etcdserverpb::RangeResponse piece;
    const ViewReader reader(*view_, [&meter] { meter.visit(); });
    const auto has_more = fill(reader, meter, piece);
    if (!has_more) return has_more.error();
    if (*has_more && !is_at_limit()) return piece;
    const auto unsent = *has_more
                            ? reader.count(range_of(rest_, request.range_end()), request.revision())
                            : Result<std::int64_t>(0);
    if (!unsent) return unsent.error();
    piece.mutable_header()->set_revision(first_revision_);
    piece.set_more(*has_more);
    piece.set_count(sent_ + *unsent);
    return piece;
  }

  /// The first view needs no search of the history, but it keeps garbage on the disk.
  void release_view() { view_.reset(); }

 private:
  [[nodiscard]] bool is_at_limit() const { return request.limit() > 0 && sent_ >= request.limit(); }

  Result<bool> fill(const Reader& reader, Meter& meter, etcdserverpb::RangeResponse& piece) {
    constexpr std::size_t piece_bytes = std::size_t{512} << 10;
    constexpr std::int64_t first_keys = 10;  // As in etcd, the pieces double from here.
    const std::int64_t end = 2 * sent_ + first_keys;
    const std::string begin = std::exchange(rest_, {});
    std::size_t bytes = 0;
    Result<void> loaded;
    const auto scanned = reader.scan(
        range_of(begin, request.range_end()), request.revision(), [&](mvcc::KeyValueView version) {
          if (bytes >= piece_bytes || sent_ == end || is_at_limit()) {
            rest_ = version.key;
            return false;
          }
          if (request.keys_only()) version = {version.key, version.info, {}};
          ++sent_;
          const std::size_t size =
              sizeof(mvccpb::KeyValue) + version.key.size() + version.value_size();
          meter.take(size);
          bytes += size;
          loaded = load_to(reader, version, *piece.add_kvs());
          return loaded.has_value();
        });
    if (!scanned || !loaded) return scanned ? loaded.error() : scanned.error();
    return !rest_.empty();
  }

  std::shared_ptr<const mvcc::View> view_;
  std::int64_t first_revision_ = 0;
  std::string rest_;  // the first key that has not been sent
  std::int64_t sent_ = 0;
};

/// One call. Owner: the call's thread, and a reader while is_reading_.
class RangeSender : public std::enable_shared_from_this<RangeSender> {
 public:
  RangeSender(const ServiceContext& context, Call& call)
      : context_(context), call_(call.shared_from_this()) {}

  void start(std::string_view message) {
    if (!pieces_.request.ParseFromArray(message.data(), static_cast<int>(message.size())))
      return call_->finish({StatusCode::internal, "grpc: error unmarshalling request"});
    if (const Status status = refusal(*call_, context_).value_or(check_streamable(pieces_.request));
        !status.is_ok())
      return call_->finish(status);
    // As for Range, a refusal waits for a round, because this member may lag behind a grant.
    const auth::Verdict verdict = judge(*context_.state_machine.policy());
    if (verdict == auth::Verdict::bad_token ||
        (pieces_.request.serializable() && verdict == auth::Verdict::allowed))
      return read();
    context_.replica.read_index([weak = weak_from_this()](raftkit::error_code failed) {
      if (const auto self = weak.lock()) failed ? self->fail(raftkit::Error(failed)) : self->read();
    });
  }

  void on_writable() {
    if (!std::exchange(is_reading_, true)) read(Readers::Kind::page);
  }

 private:
  struct Piece {
    raftkit::Bytes bytes;
    std::unique_ptr<Readers::Held> held;
    bool is_last = false;
  };

  [[nodiscard]] auth::Verdict judge(const auth::Policy& policy) const {
    return auth::judge({policy, call_->caller()}, pieces_.request);
  }

  void fail(const raftkit::Error& error) {
    pieces_.release_view();
    answer(call_, report(context_, *call_, error));
  }

  /// Only the first piece is likely to be small.
  void read(Readers::Kind kind = Readers::Kind::lookup) {
    start_scan(context_,
               {.call = call_,
                .read = [self = shared_from_this()](Meter& meter) { self->make_piece(meter); },
                .kind = kind,
                .key = pieces_.request.key(),
                .range_end = pieces_.request.range_end()});
  }

  void make_piece(Meter& meter) {
    const auto view = context_.state_machine.view();
    if (const auth::Verdict verdict = judge(*view->position().policy);
        verdict != auth::Verdict::allowed)
      return fail(make_error(to_request_error(verdict)));
    RangePieces advanced = pieces_;  // The meter may end this attempt.
    auto range = advanced.next(view, meter);
    pieces_ = std::move(advanced);
    if (!range) return fail(range.error());
    const auto piece = std::make_shared<Piece>();
    piece->is_last = range->has_header();
    if (piece->is_last) {
      pieces_.release_view();
      context_.complete(*range->mutable_header(), context_.replica.status());
      context_.state_machine.operation_counts().add(*range);
    }
    etcdserverpb::RangeStreamResponse response;
    response.mutable_range_response()->Swap(&*range);
    piece->bytes = encode(response);
    piece->held = hold_response(call_, piece->bytes.size(), context_.readers);
    boost::asio::post(call_->executor(), [weak = weak_from_this(), piece] {
      if (const auto self = weak.lock()) self->send(piece);
    });
  }

  void send(const std::shared_ptr<Piece>& piece) {
    call_->send(piece->bytes.view(), piece);
    if (piece->is_last) return call_->finish({});
    is_reading_ = false;
    constexpr std::chrono::seconds patience{5};
    idle_.expires_after(patience);
    idle_.async_wait([weak = weak_from_this()](boost::system::error_code replaced) {
      if (const auto self = weak.lock(); self != nullptr && !replaced && !self->is_reading_)
        self->pieces_.release_view();
    });
  }

  const ServiceContext& context_;
  const std::shared_ptr<Call> call_;  // The call drops its handler when it closes.
  RangePieces pieces_;
  boost::asio::steady_timer idle_{call_->executor()};
  bool is_reading_ = true;
};

class RangeStreamHandler final : public StreamHandler {
 public:
  RangeStreamHandler(const ServiceContext& context,
                     Call& call,
                     std::shared_ptr<RequestMemory> memory)
      : context_(context), call_(call), held_(MemoryAccount::open(std::move(memory))) {}

  void receive(std::string_view message) override {
    if (sender_ != nullptr) return refuse_message_count();
    held_.account().is_known = judge_locally(context_, call_, needs_user) == auth::Verdict::allowed;
    if (!held_.resize(message.size())) return call_.finish(held_.refusal());
    sender_ = std::make_shared<RangeSender>(context_, call_);
    sender_->start(message);
  }
  void receive_end() override {
    if (sender_ == nullptr) refuse_message_count();
  }
  void on_writable() override {
    if (sender_ != nullptr) sender_->on_writable();
  }

 private:
  void refuse_message_count() {
    call_.finish({StatusCode::internal, "grpc: this method takes exactly one message"});
  }

  const ServiceContext& context_;
  Call& call_;
  HeldMemory held_;  // the request
  std::shared_ptr<RangeSender> sender_;
};

}  // namespace

Method range_stream_method(const ServiceContext& context, std::shared_ptr<RequestMemory> memory) {
  return {.open =
              [&context, memory = std::move(memory)](Call& call) {
                return std::make_unique<RangeStreamHandler>(context, call, memory);
              },
          .has_own_round = true};
}

}  // namespace kvstore
