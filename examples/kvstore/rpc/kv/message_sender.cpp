#include "rpc/kv/message_sender.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <boost/asio/post.hpp>

#include "rpc/access.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

namespace {

/// The call gets this much at a time, so that the sender sees whether the client reads.
constexpr std::size_t kHandedOverBytes = std::size_t{128} << 10;

/// The pending scan or Call::when_writable() keeps it alive. Owner: the call's thread, and a reader
/// while is_reading_.
class MessageSender final : public ScanCache, public std::enable_shared_from_this<MessageSender> {
 public:
  MessageSender(const ServiceContext& context, Scan first, Sending sending)
      : context_(context), scan_(std::move(first)), sending_(std::move(sending)) {}

  void read() {
    is_reading_ = true;
    Scan scan = scan_;
    scan.cache = weak_from_this();
    scan.read = [self = shared_from_this()](Meter& meter, Readers::Kind kind) {
      self->make_pass(meter, kind);
    };
    start_scan(context_, std::move(scan));
  }

  [[nodiscard]] std::size_t cached_bytes() const override {
    return message_.cached_bytes() + rehearsal_.cached_bytes();
  }

  /// The sorted keys can be read again. A sender therefore gives them up when others wait for the
  /// memory, and takes its place behind them.
  void on_contention() override {
    if (!is_reading_) current().forget();
  }

 private:
  [[nodiscard]] Call& call() const { return *scan_.call; }

  void make_pass(Meter& meter, Readers::Kind kind) {
    const auto view = sending_.view ? sending_.view->use() : context_.state_machine.view();
    if (view == nullptr) return fail(make_error(RequestError::compacted));
    const bool is_new = message_.is_taken();
    if (is_new) {
      auto next = sending_.source(*view, meter);
      if (!next) return fail(next.error());
      message_ = *std::move(next);
      count_text_ = call().text_counter(message_.size());
      if (count_text_) rehearsal_ = message_.copy();
    } else if (auto read = current().read_more(*view, meter); !read) {
      return fail(read.error());
    }
    const bool begins = is_new || count_text_;
    if (count_text_) rehearse();
    if (const auto oldest = message_.oldest_revision(); oldest && sending_.view == nullptr)
      sending_.view = context_.state_machine.kept_views().keep(view, *oldest);
    if (is_new && !message_.has_successor) free_request();
    scan_.kind = is_new ? std::min(kind, Readers::Kind::page) : kind;
    scan_.hash = 0;
    scan_.is_accepted = true;
    boost::asio::post(call().executor(), [self = shared_from_this(), begins] {
      self->is_reading_ = false;
      if (self->count_text_) return self->read();
      if (begins) self->begin_message();
      self->hand_over();
    });
  }

  [[nodiscard]] StreamedMessage& current() { return count_text_ ? rehearsal_ : message_; }

  /// A call that needs the length of its text in advance gets it from a copy of the message, whose
  /// pieces are dropped as they come.
  void rehearse() {
    while (const auto piece = rehearsal_.take())
      text_bytes_ = count_text_(piece->view());
    if (rehearsal_.is_taken()) count_text_ = nullptr;
  }

  void fail(const raftkit::Error& error) {
    answer(scan_.call,
           sending_.status_of ? sending_.status_of(error) : report(context_, call(), error));
  }

  void free_request() {
    if (!message_.oldest_revision()) return;
    constexpr std::size_t named_bytes = 128;
    scan_.key = key_ = scan_.key.substr(0, named_bytes);
    scan_.range_end = range_end_ = scan_.range_end.substr(0, named_bytes);
    sending_.source = nullptr;
  }

  void begin_message() {
    if (message_.size() > 0) call().begin_message(message_.size(), std::exchange(text_bytes_, 0));
    if (message_.request_bytes() <= Readers::kSmallBytes) call().release_request();
  }

  void hand_over() {
    if (call().is_over()) return;
    const bool needs_view = message_.oldest_revision().has_value();
    if (needs_view) (void)sending_.view->use();
    while (!needs_view || call().waiting_bytes() < kHandedOverBytes) {
      const auto piece = message_.take();
      if (!piece) return go_on();
      call().send_piece(*piece);
    }
    await_client();
  }

  /// Everything in memory has been handed over.
  void go_on() {
    if (message_.is_taken() && !message_.has_successor)
      return sending_.then ? sending_.then() : call().finish({});
    // While there is memory, the next pass overlaps with the sending of this one.
    const bool may_read =
        call().waiting_bytes() == 0 || context_.readers.room_for_piece(kHandedOverBytes) != nullptr;
    may_read ? read() : await_client();
  }

  void await_client() {
    call().when_writable([self = shared_from_this()] { self->hand_over(); });
  }

  const ServiceContext& context_;
  Scan scan_;
  std::string key_;  // for scan_, once the request is gone
  std::string range_end_;
  Sending sending_;
  StreamedMessage message_;
  StreamedMessage rehearsal_;
  Call::TextCounter count_text_;  // is set until the rehearsal has ended
  std::size_t text_bytes_ = 0;
  bool is_reading_ = false;
};

}  // namespace

void send_messages(const ServiceContext& context, Scan first, Sending sending) {
  std::make_shared<MessageSender>(context, std::move(first), std::move(sending))->read();
}

}  // namespace kvstore
