#include "gateway/json_call.hpp"

#include <algorithm>
#include <new>

#include <boost/asio/post.hpp>

#include "json/json.hpp"
#include "rpc/status.hpp"

namespace kvstore {

JsonCall::JsonCall(Executor executor,
                   Caller caller,
                   const google::protobuf::Descriptor& response,
                   Work work,
                   std::unique_ptr<JsonOutput> output)
    : Call(std::move(executor), std::make_shared<const ClientInfo>(std::move(caller.client))),
      metadata_(std::move(caller.metadata)),
      response_(response),
      work_(work),
      output_(std::move(output)) {}

std::string_view JsonCall::metadata(std::string_view name) const {
  const auto found = std::find_if(
      metadata_.begin(), metadata_.end(), [&](const auto& pair) { return pair.first == name; });
  return found == metadata_.end() ? std::string_view() : std::string_view(found->second);
}

void JsonCall::send(const google::protobuf::MessageLite& message) {
  add({message.SerializeAsString(), {}, nullptr});
}

void JsonCall::send(std::string_view message, std::shared_ptr<const void> owner) {
  add({{}, message, std::move(owner)});
}

void JsonCall::add(Encoded message) {
  if (is_finished_ || output_ == nullptr) return;
  waiting_bytes_ += message.bytes().size();
  observed_.sent(message.bytes().size());
  queue_.push_back(std::move(message));
  go_on();
}

void JsonCall::finish(Status status) {
  if (std::exchange(is_finished_, true)) return;
  status_ = std::move(status);
  observed_.end(status_.code);
  go_on();
}

std::size_t JsonCall::waiting_bytes() const {
  return waiting_bytes_ + (output_ == nullptr ? 0 : output_->waiting_bytes());
}

void JsonCall::close() {
  set_over();
  observed_.end(StatusCode::cancelled);
  is_finished_ = true;
  queue_.clear();
  output_.reset();
}

void JsonCall::go_on() {
  while (!is_converting_ && !queue_.empty()) {
    Encoded next = std::move(queue_.front());
    queue_.pop_front();
    if (next.bytes().size() > kSmall) return convert_elsewhere(std::move(next));
    waiting_bytes_ -= next.bytes().size();
    take(convert(next.bytes()));
  }
  if (is_converting_ || !is_finished_ || output_ == nullptr) return;
  std::exchange(output_, nullptr)->end(status_);
}

JsonCall::Converted JsonCall::convert(std::string_view message) const {
  try {
    auto text = json::from_message(message, response_);
    if (!text) return {{}, {StatusCode::internal, text.error().message()}};
    JsonText made{*std::move(text), nullptr};
    if (drop_ && made.text.size() > kSmall)
      made.held = work_.readers.hold(client(), made.text.size(), drop_);
    return {std::move(made), {}};
  } catch (const std::bad_alloc&) {
    return {{}, to_status(RequestError::response_too_large)};
  }
}

void JsonCall::convert_elsewhere(Encoded message) {
  is_converting_ = true;
  auto self = std::static_pointer_cast<JsonCall>(shared_from_this());
  boost::asio::post(work_.workers, [self, message = std::move(message)]() mutable {
    const std::size_t size = message.bytes().size();
    auto converted = self->convert(message.bytes());
    std::exchange(message, {});  // else it is held twice until the client has taken everything
    boost::asio::post(self->executor(), [self, size, converted = std::move(converted)]() mutable {
      self->is_converting_ = false;
      self->waiting_bytes_ -= size;
      self->take(std::move(converted));
      self->go_on();
    });
  });
}

void JsonCall::take(Converted converted) {
  if (output_ == nullptr) return;
  if (converted.failure.is_ok()) return output_->write(std::move(converted.message));
  queue_.clear();
  is_finished_ = true;
  status_ = std::move(converted.failure);
}

}  // namespace kvstore
