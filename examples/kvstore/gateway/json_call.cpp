#include "gateway/json_call.hpp"

#include <algorithm>

#include <boost/asio/post.hpp>

namespace kvstore {

using raftkit::Bytes;

namespace {

/// The encoded bytes that are converted at a time. The thread also runs the node.
constexpr std::size_t kSliceBytes = std::size_t{32} << 10;
constexpr std::size_t kSmallSliceBytes = Readers::kSmallBytes;

}  // namespace

JsonCall::JsonCall(Executor executor,
                   Caller caller,
                   const google::protobuf::Descriptor& response,
                   Readers& readers,
                   std::unique_ptr<JsonOutput> output)
    : Call(std::move(executor), std::make_shared<const ClientInfo>(std::move(caller.client))),
      metadata_(std::move(caller.metadata)),
      response_(response),
      readers_(readers),
      output_(std::move(output)),
      needs_lengths_(output_->reply() != nullptr && output_->reply()->needs_lengths()) {}

std::string_view JsonCall::metadata(std::string_view name) const {
  const auto found = std::find_if(
      metadata_.begin(), metadata_.end(), [&](const auto& pair) { return pair.first == name; });
  return found == metadata_.end() ? std::string_view() : std::string_view(found->second);
}

void JsonCall::send(const google::protobuf::MessageLite& message) {
  const Bytes bytes = Bytes::copy_of(message.SerializeAsString());
  add({bytes, bytes.size()});
}

void JsonCall::send(std::string_view message, std::shared_ptr<const void> owner) {
  add({Bytes::aliasing(owner, std::as_bytes(std::span(message))), message.size()});
}

void JsonCall::begin_message(std::size_t bytes, std::size_t text_bytes) {
  next_message_bytes_ = bytes;
  next_text_bytes_ = text_bytes;
  if (is_unary_) observed_.begin_response();
}

Call::TextCounter JsonCall::text_counter(std::size_t message_bytes) const {
  if (!needs_lengths_ || message_bytes <= Readers::kSmallBytes) return {};
  return json::TextCounter(response_, message_bytes);
}

void JsonCall::send_piece(const Bytes& piece) {
  add({piece,
       std::exchange(next_message_bytes_, std::nullopt),
       std::exchange(next_text_bytes_, 0)});
}

void JsonCall::release_request() {
  if (is_unary_ && output_ != nullptr) output_->reply()->release_request(HttpReply::Request::freed);
}

void JsonCall::add(Encoded piece) {
  if (is_finished_ || output_ == nullptr) return;
  waiting_bytes_ += piece.bytes.size();
  if (piece.message_bytes) observed_.sent(*piece.message_bytes);
  queue_.push_back(std::move(piece));
  go_on();
}

void JsonCall::finish(Status status) {
  if (std::exchange(is_finished_, true)) return;
  status_ = std::move(status);
  observed_.end(status_.code);
  go_on();
}

void JsonCall::abort() {
  if (const auto reply = output_ == nullptr ? nullptr : output_->reply()) reply->abort();
  queue_.clear();
  printer_.reset();
  is_finished_ = true;
  output_.reset();
  observed_.end(StatusCode::cancelled);
  // The caller may be the method, which must not be told from within its own call.
  boost::asio::post(executor(), [self = shared_json_call()] { self->set_over(); });
}

std::size_t JsonCall::waiting_bytes() const {
  const auto reply = output_ == nullptr ? nullptr : output_->reply();
  return waiting_bytes_ + (reply == nullptr ? 0 : reply->waiting_bytes());
}

void JsonCall::close() {
  observed_.end(StatusCode::cancelled);
  is_finished_ = true;
  queue_.clear();
  output_.reset();
  set_over();
}

void JsonCall::go_on() {
  const auto reply = output_ == nullptr ? nullptr : output_->reply();
  if (reply == nullptr) return;
  if (reply->is_gone()) return abort();
  while (!queue_.empty() && reply->waiting_bytes() < kSliceBytes) {
    const std::size_t wanted = std::min(waiting_bytes_, kSliceBytes);
    const bool is_free = wanted + reply->waiting_bytes() <= kSmallSliceBytes;
    auto held = is_free ? nullptr : readers_.room_for_piece(2 * wanted, reply->waiting_bytes());
    // Without memory to spare, the call has only one small slice at a time.
    if (!is_free && held == nullptr && reply->waiting_bytes() > 0) break;
    const std::size_t bytes = held == nullptr ? kSmallSliceBytes : wanted;
    text_.held = std::move(held);
    if (!convert(bytes)) return abort();
  }
  if (is_finished_ && queue_.empty()) {
    // HTTP has no way to report an error in the middle of a body.
    if (!text_.is_first) return abort();
    return std::exchange(output_, nullptr)->end(status_);
  }
  if (reply->waiting_bytes() == 0) return;
  reply->when_writable([self = shared_json_call()] {
    self->go_on();
    if (self->waiting_bytes() <= kLowWaterBytes) self->set_writable();
  });
}

bool JsonCall::convert(std::size_t most_bytes) {
  do {
    Encoded& next = queue_.front();
    if (const auto bytes = std::exchange(next.message_bytes, std::nullopt)) {
      printer_.emplace(response_, *bytes, text_.text);
      is_small_ = *bytes <= Readers::kSmallBytes;
      const auto count =
          next.text_bytes == 0 && *bytes > most_bytes ? text_counter(*bytes) : nullptr;
      text_.message_bytes = count ? count(next.bytes.view()) : next.text_bytes;
    }
    const std::string_view slice = next.bytes.view().substr(0, most_bytes);
    if (!printer_ || !printer_->add(slice, text_.text)) return false;
    most_bytes -= slice.size();
    waiting_bytes_ -= slice.size();
    next.bytes = next.bytes.slice(slice.size(), next.bytes.size());
    if (next.bytes.empty()) queue_.pop_front();
  } while (!printer_->is_done() && !queue_.empty() && most_bytes > 0);
  const bool is_last = text_.is_last = printer_->is_done();
  // A small message is written whole, so that a response can state its length.
  if (is_small_ && !is_last) return true;
  if (is_last) printer_.reset();
  output_->write(std::exchange(text_, {.is_first = is_last}));
  return true;
}

}  // namespace kvstore
