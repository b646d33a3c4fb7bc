#include "gateway/json_gateway.hpp"

#include <algorithm>
#include <variant>

#include <boost/algorithm/string/case_conv.hpp>
#include <boost/algorithm/string/trim.hpp>
#include <boost/asio/post.hpp>

#include "gateway/json_error.hpp"
#include "gateway/paths.hpp"
#include "json/json.hpp"

namespace kvstore {

namespace http = boost::beast::http;
using raftkit::Result;

namespace {

/// The prefix of the HTTP headers that are passed to the methods as metadata.
constexpr std::string_view kMetadataPrefix = "grpc-metadata-";
/// Longer requests are parsed on the workers.
constexpr std::size_t kSmallRequestBytes = std::size_t{16} << 10;
/// How long a server that shuts down waits for clients to read the last lines of their streams.
constexpr std::chrono::milliseconds kLastLineGrace{100};
constexpr std::chrono::milliseconds kReplyPollInterval{5};

/// A browser cannot set headers for a WebSocket, so it offers the subprotocols "Bearer, TOKEN".
std::string token_of_subprotocols(std::string_view offered) {
  constexpr std::string_view bearer = "Bearer,";
  if (!offered.starts_with(bearer)) return {};
  offered.remove_prefix(bearer.size());
  return boost::algorithm::trim_copy(std::string(offered.substr(0, offered.find(','))));
}

Metadata metadata_of(const http::fields& fields) {
  Metadata metadata;
  for (const auto& field : fields) {
    const std::string name = boost::algorithm::to_lower_copy(std::string(field.name_string()));
    const std::string value(field.value());
    if (name == "authorization") metadata.emplace_back("token", value);
    if (name == "sec-websocket-protocol")
      metadata.emplace_back("authorization", token_of_subprotocols(value));
    if (name.starts_with(kMetadataPrefix))
      metadata.emplace_back(name.substr(kMetadataPrefix.size()), value);
  }
  return metadata;
}

/// Writes a single response, with a Content-Length if it comes in one part.
class SingleJsonOutput final : public JsonOutput {
 public:
  explicit SingleJsonOutput(std::shared_ptr<HttpReply> reply) : reply_(std::move(reply)) {}

  void write(JsonText part) override {
    if (part.is_first && part.is_last) {
      whole_ = std::move(part);
      return;
    }
    if (part.is_first) {
      reply_->begin(kJsonType);
      reply_->begin_parts(part.message_bytes);
    }
    has_begun_ = true;
    part.is_last ? reply_->write(std::move(part.text), std::move(part.held))
                 : reply_->write_part(std::move(part.text), std::move(part.held));
  }
  void end(const Status& status) override {
    if (has_begun_) return reply_->end();
    if (!status.is_ok()) return reply_->answer(json_error(status));
    reply_->answer(
        {http::status::ok, kJsonType, std::move(whole_.text), {}, std::move(whole_.held)});
  }
  [[nodiscard]] std::shared_ptr<HttpReply> reply() const override { return reply_; }

 private:
  std::shared_ptr<HttpReply> reply_;
  JsonText whole_;
  bool has_begun_ = false;
};

/// Writes each response on its own line. The reply owns the stream, which owns this object.
class JsonLinesOutput final : public JsonOutput {
 public:
  explicit JsonLinesOutput(std::weak_ptr<HttpReply> reply) : reply_(std::move(reply)) {}

  void write(JsonText message) override {
    const auto reply = reply_.lock();
    if (reply == nullptr) return;
    begin(*reply);
    constexpr std::string_view before = R"({"result":)";
    constexpr std::string_view after = "}\n";
    if (message.is_first) message.text.insert(0, before);
    if (message.is_first && !message.is_last)
      reply->begin_parts(before.size() + message.message_bytes + after.size());
    if (!message.is_last)
      return reply->write_part(std::move(message.text), std::move(message.held));
    message.text += after;
    reply->write(std::move(message.text), std::move(message.held));
  }
  void end(const Status& status) override {
    const auto reply = reply_.lock();
    if (reply == nullptr) return;
    if (!has_begun_ && !status.is_ok()) {
      HttpAnswer answer = json_error(status);
      answer.body = json_error_line(status);
      return reply->answer(std::move(answer));
    }
    begin(*reply);
    if (!status.is_ok()) reply->write(json_error_line(status), nullptr);
    reply->end();
  }
  [[nodiscard]] std::shared_ptr<HttpReply> reply() const override { return reply_.lock(); }

 private:
  void begin(HttpReply& reply) {
    if (!std::exchange(has_begun_, true)) reply.begin(kJsonType);
  }

  std::weak_ptr<HttpReply> reply_;
  bool has_begun_ = false;
};

/// Parses `body` into the method's request messages. As in etcd, a body without an object is an
/// empty request, and anything after the only message of a unary call is ignored.
Result<MessageList> messages_in(std::string_view body,
                                const google::protobuf::MethodDescriptor& method) {
  MessageList messages;
  do {
    const std::string_view object = json::take_object(body);
    if (object.empty()) break;
    const auto message = json::to_message(object, *method.input_type());
    if (!message) return message.error();
    messages.add(*message);
  } while (method.client_streaming());
  if (messages.size() == 0 && !method.client_streaming()) messages.add({});
  return messages;
}

Status invalid_request(const raftkit::Error& error) {
  return {StatusCode::invalid_argument, error.message()};
}

}  // namespace

JsonGateway::JsonGateway(Call::Executor executor, const Methods& methods, Readers& readers)
    : executor_(std::move(executor)), methods_(methods), readers_(readers) {}

JsonGateway::~JsonGateway() {
  workers_.stop();
  workers_.join();
  for (JsonStream* stream : std::exchange(streams_, {}))
    stream->abandon();
}

std::variant<JsonGateway::Target, HttpAnswer> JsonGateway::find(const std::string& path,
                                                                http::verb verb) const {
  const std::string name(method_at(path));
  if (name.empty()) return HttpAnswer{http::status::not_found, kTextType, "Not Found\n"};
  if (verb != http::verb::post)
    return HttpAnswer{http::status::method_not_allowed, kTextType, "Method Not Allowed\n", "POST"};
  if (!is_open_ || draining_)
    return json_error({StatusCode::unavailable, "kvstore: this member does not serve clients now"});
  const Method* method = methods_.find(name);
  std::string full_name = name.substr(1);
  std::replace(full_name.begin(), full_name.end(), '/', '.');
  const auto* descriptor =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(full_name);
  if (method != nullptr && descriptor != nullptr) return Target{method, descriptor};
  return json_error(
      {StatusCode::unimplemented, "kvstore: " + name + " is not implemented in this version"});
}

std::optional<HttpAnswer> JsonGateway::refusal(const std::string& path) const {
  auto found = find(path, http::verb::post);
  if (auto* refused = std::get_if<HttpAnswer>(&found)) return std::move(*refused);
  return std::nullopt;
}

std::size_t JsonGateway::max_request_bytes() const {
  constexpr std::size_t largest_message = std::size_t{1} << 30;
  constexpr std::size_t for_names = std::size_t{64} << 10;
  return std::min(methods_.max_message_bytes(), largest_message) / 3 * 4 + for_names;  // base64
}

void JsonGateway::serve(const std::string& path,
                        Request request,
                        ClientInfo client,
                        const std::shared_ptr<HttpReply>& reply) {
  auto found = find(path, request.method());
  if (auto* refused = std::get_if<HttpAnswer>(&found)) return reply->answer(std::move(*refused));
  JsonCall::Caller caller{std::move(client), metadata_of(request)};
  serve_body(std::get<Target>(found), std::move(request.body()), std::move(caller), reply);
}

void JsonGateway::serve_messages(const std::string& path,
                                 const Request& upgrade,
                                 ClientInfo client,
                                 const std::shared_ptr<DuplexReply>& reply) {
  auto found = find(path, http::verb::post);
  if (auto* refused = std::get_if<HttpAnswer>(&found)) return reply->answer(std::move(*refused));
  const auto target = std::get<Target>(found);
  const JsonCall::Caller caller{std::move(client), metadata_of(upgrade)};
  if (!target.descriptor->client_streaming()) {
    return reply->read([this, target, caller, weak = std::weak_ptr(reply)](std::string body) {
      const auto reading = weak.lock();
      if (reading == nullptr) return;
      reading->ignore_rest();
      if (draining_) return reading->answer(json_error(*draining_));
      serve_body(target, std::move(body), caller, reading);
    });
  }
  reply->keep(streaming_);
  const auto stream = make_stream(make_call(target, caller, reply), *reply);
  if (stream == nullptr) return;
  stream->open(*target.method);
  read_messages(target, stream, reply);
}

/// Reads the next message only after the method has received the previous one.
void JsonGateway::read_messages(const Target& target,
                                const std::weak_ptr<JsonStream>& stream,
                                const std::weak_ptr<DuplexReply>& reply) {
  const auto deliver = [this, target, stream, reply](Messages messages) {
    const auto open = stream.lock();
    if (open == nullptr) return;
    if (!messages) return open->finish(invalid_request(messages.error()));
    open->deliver(*std::move(messages), [this, target, stream, reply](JsonStream&) {
      read_messages(target, stream, reply);
    });
  };
  if (const auto open = reply.lock())
    open->read(
        [this, target, deliver](std::string text) { parse(target, std::move(text), deliver); });
}

void JsonGateway::parse(const Target& target,
                        std::string text,
                        std::function<void(Messages)> then) {
  if (text.size() <= kSmallRequestBytes) return then(messages_in(text, *target.descriptor));
  boost::asio::post(
      workers_, [this, target, text = std::move(text), then = std::move(then)]() mutable {
        boost::asio::post(
            executor_,
            [then = std::move(then), messages = messages_in(text, *target.descriptor)]() mutable {
              then(std::move(messages));
            });
      });
}

void JsonGateway::serve_body(const Target& target,
                             std::string body,
                             JsonCall::Caller caller,
                             const std::shared_ptr<HttpReply>& reply) {
  reply->keep(target.is_endless() ? streaming_ : answering_);
  parse(target,
        std::move(body),
        [this, target, caller = std::move(caller), reply](Messages messages) {
          if (!messages) return reply->answer(json_error(invalid_request(messages.error())));
          start(target, *std::move(messages), caller, reply);
        });
}

void JsonGateway::start(const Target& target,
                        MessageList messages,
                        const JsonCall::Caller& caller,
                        const std::shared_ptr<HttpReply>& reply) {
  auto call = make_call(target, caller, reply);
  if (target.method->answer) {
    if (target.method->waits && make_stream(call, *reply) == nullptr) return;
    call->count_received(messages.at(0).size());
    target.method->answer(std::move(call), messages.at(0));
    if (target.method->waits) reply->release_request(HttpReply::Request::kept);
    return;
  }
  const auto stream = make_stream(call, *reply);
  if (stream == nullptr) return;
  stream->open(*target.method);
  stream->deliver(std::move(messages), [weak = std::weak_ptr(reply)](JsonStream& served) {
    if (const auto open = weak.lock()) open->release_request(HttpReply::Request::freed);
    served.end_requests();
  });
}

std::shared_ptr<JsonCall> JsonGateway::make_call(const Target& target,
                                                 const JsonCall::Caller& caller,
                                                 const std::shared_ptr<HttpReply>& reply) {
  std::unique_ptr<JsonOutput> output;
  if (target.method->answer) {
    output = std::make_unique<SingleJsonOutput>(reply);
  } else {
    output = std::make_unique<JsonLinesOutput>(reply);
  }
  auto call = std::make_shared<JsonCall>(
      executor_, caller, *target.descriptor->output_type(), readers_, std::move(output));
  call->observe(target.method->observer.get(), target.method->answer != nullptr);
  return call;
}

std::shared_ptr<JsonStream> JsonGateway::make_stream(const std::shared_ptr<JsonCall>& call,
                                                     HttpReply& reply) {
  auto stream = std::make_shared<JsonStream>(streams_, call);
  if (!draining_ && reply.attach(stream)) return stream;
  call->finish(draining_.value_or(too_many_waiting_calls(methods_.connection_rules())));
  return nullptr;
}

void JsonGateway::drain(const Status& why,
                        std::chrono::nanoseconds limit,
                        std::function<void()> done) {
  draining_ = why;
  for (JsonStream* stream : streams_)
    stream->finish(why);
  if (done) await_replies(Clock::now(), limit, std::move(done));
}

void JsonGateway::await_replies(Clock::time_point since,
                                std::chrono::nanoseconds limit,
                                std::function<void()> done) {
  const auto waited = Clock::now() - since;
  const bool is_busy =
      answering_.use_count() > 1 || (streaming_.use_count() > 1 && waited < kLastLineGrace);
  if (!is_busy || waited >= limit) return boost::asio::post(executor_, std::move(done));
  timer_.expires_after(kReplyPollInterval);
  timer_.async_wait(
      [this, since, limit, done = std::move(done)](boost::system::error_code cancelled) mutable {
        if (!cancelled) await_replies(since, limit, std::move(done));
      });
}

std::string token_of(const http::fields& fields) {
  for (auto& [name, value] : metadata_of(fields)) {
    if ((name == "token" || name == "authorization") && !value.empty()) return std::move(value);
  }
  return {};
}

}  // namespace kvstore
