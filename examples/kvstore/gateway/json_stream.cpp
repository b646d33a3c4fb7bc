#include "gateway/json_stream.hpp"

#include <utility>

#include <boost/asio/post.hpp>

namespace kvstore {

namespace {

/// The thread also runs the node, so a long body must not block it.
constexpr std::size_t kMessagesPerTurn = 256;

}  // namespace

JsonStream::JsonStream(std::set<JsonStream*>& all, std::shared_ptr<JsonCall> call)
    : all_(&all), call_(std::move(call)) {
  all_->insert(this);
}

JsonStream::~JsonStream() {
  if (all_ != nullptr) all_->erase(this);
  end();
}

void JsonStream::deliver(MessageList messages, std::function<void(JsonStream&)> then) {
  messages_ = std::move(messages);
  delivered_ = 0;
  on_delivered_ = std::move(then);
  deliver_some();
}

void JsonStream::deliver_some() {
  if (!on_delivered_ || is_scheduled_ || call_->waiting_bytes() >= StreamHandler::kPauseBytes)
    return;
  const std::size_t end_of_turn = delivered_ + kMessagesPerTurn;
  while (is_open() && delivered_ < messages_.size()) {
    if (!handler_->can_receive()) return;
    if (delivered_ == end_of_turn) {
      is_scheduled_ = true;
      return boost::asio::post(call_->executor(), [weak = weak_from_this()] {
        const auto self = weak.lock();
        if (self == nullptr) return;
        self->is_scheduled_ = false;
        self->deliver_some();
      });
    }
    const std::string_view message = messages_.at(delivered_++);
    call_->count_received(message.size());
    handler_->receive(message);
  }
  std::exchange(messages_, {});  // an assignment would keep the memory
  if (const auto then = std::exchange(on_delivered_, nullptr); is_open()) then(*this);
}

void JsonStream::on_writable() {
  deliver_some();
  if (is_open() && call_->waiting_bytes() <= JsonCall::kLowWaterBytes) handler_->on_writable();
}

void JsonStream::abandon() {
  all_ = nullptr;
  end();
}

void JsonStream::end() {
  handler_.reset();
  call_->close();
}

}  // namespace kvstore
