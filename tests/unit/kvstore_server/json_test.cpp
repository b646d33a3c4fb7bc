// Messages in JSON, as etcd's gateway reads and writes them.
#include "json/json.hpp"

#include <random>

#include <catch2/catch.hpp>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/util/json_util.h>

#include "json/json_printer.hpp"
#include "proto/rpc.pb.h"

namespace kvstore::test {

namespace {

template <class Message>
Message read(const std::string& object) {
  Message message;
  REQUIRE(message.ParseFromString(json::to_message(object, *Message::descriptor()).value()));
  return message;
}

std::string write(const google::protobuf::Message& message, std::size_t step = 1) {
  const std::string bytes = message.SerializeAsString();
  std::string text;
  json::Printer printer(*message.GetDescriptor(), bytes.size(), text);
  for (std::size_t at = 0; at < bytes.size(); at += step)
    REQUIRE(printer.add(std::string_view(bytes).substr(at, step), text));
  REQUIRE(printer.is_done());
  return text;
}

using Field = google::protobuf::FieldDescriptor;

void add_scalar(google::protobuf::Message& message, const Field& field, std::uint64_t number) {
  google::protobuf::UnknownFieldSet encoded;
  if (field.cpp_type() == Field::CPPTYPE_STRING) {
    const char filler = field.type() == Field::TYPE_BYTES ? '\xfb' : '"';
    encoded.AddLengthDelimited(field.number(), std::string(number % 7, filler));
  } else {
    encoded.AddVarint(field.number(), field.enum_type() == nullptr ? number : number % 5);
  }
  std::string bytes;
  REQUIRE((encoded.SerializeToString(&bytes) && message.MergeFromString(bytes)));
}

/// Gives each field a random value, or none.
void fill_randomly(google::protobuf::Message& message, std::mt19937_64& random, int depth) {
  const auto& access = *message.GetReflection();
  for (int index = 0; index < message.GetDescriptor()->field_count(); ++index) {
    const Field* field = message.GetDescriptor()->field(index);
    for (std::uint64_t count = random() % 3; count > 0; --count) {
      if (field->message_type() == nullptr) {
        add_scalar(message, *field, random() >> random() % 64);
      } else if (depth > 0) {
        auto* const part = field->is_repeated() ? access.AddMessage(&message, field)
                                                : access.MutableMessage(&message, field);
        fill_randomly(*part, random, depth - 1);
      }
    }
  }
}

template <class Message>
std::string complaint_about(const std::string& object) {
  const auto message = json::to_message(object, *Message::descriptor());
  return message ? "" : message.error().message();
}

}  // namespace

TEST_CASE("Fields are called as in etcd's protocol, and nothing is left out", "[kvstore][json]") {
  etcdserverpb::RangeResponse response;
  CHECK(write(response) == "{}");
  response.mutable_header()->set_cluster_id(18'000'000'000'000'000'000U);
  response.mutable_header()->set_revision(2);
  response.add_kvs()->set_key("foo");
  CHECK(
      write(response) ==
      R"({"header":{"cluster_id":"18000000000000000000","revision":"2"},"kvs":[{"key":"Zm9v"}]})");

  etcdserverpb::AlarmResponse alarm;
  alarm.add_alarms()->set_alarm(etcdserverpb::NOSPACE);
  CHECK(write(alarm) == R"({"alarms":[{"alarm":"NOSPACE"}]})");
}

TEST_CASE("Every response is printed as protobuf prints it, however it is divided",
          "[kvstore][json]") {
  namespace pb = google::protobuf;
  std::mt19937_64 random(Catch::rngSeed());
  pb::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  const pb::FileDescriptor& file = *etcdserverpb::RangeResponse::descriptor()->file();
  for (int round = 0; round < 50 * file.message_type_count(); ++round) {
    const pb::Descriptor* type = file.message_type(round % file.message_type_count());
    if (!std::string(type->name()).ends_with("Response")) continue;
    const std::unique_ptr<pb::Message> message(
        pb::MessageFactory::generated_factory()->GetPrototype(type)->New());
    fill_randomly(*message, random, 4);

    std::string expected;
    REQUIRE(pb::util::MessageToJsonString(*message, &expected, options).ok());
    REQUIRE(write(*message, 1 + random() % 20) == expected);
  }
}

TEST_CASE("Names and numbers are understood in each of their forms", "[kvstore][json]") {
  using etcdserverpb::RangeRequest;
  const std::string object = GENERATE(R"({"range_end":"Zm9v","limit":"7","sort_order":"DESCEND"})",
                                      R"({"rangeEnd":"Zm9v","limit":7,"sortOrder":2})",
                                      R"({"rangeEnd":"Zm9v","limit":7,"sortOrder":2,"other":{}})");
  const auto request = read<RangeRequest>(object);
  CHECK(request.range_end() == "foo");
  CHECK(request.limit() == 7);
  CHECK(request.sort_order() == RangeRequest::DESCEND);
}

TEST_CASE("A misspelt value is refused, also beside unknown fields", "[kvstore][json]") {
  const std::string object = GENERATE(R"({"compare":[{"target":"MODD"}]})",
                                      R"({"other":1,"compare":[{"target":"MODD"}]})");
  CHECK_FALSE(json::to_message(object, *etcdserverpb::TxnRequest::descriptor()));
}

TEST_CASE("An unknown field may hold any number, but only a number", "[kvstore][json]") {
  const auto& type = *etcdserverpb::TxnRequest::descriptor();
  CHECK(json::to_message(R"({"small":1e-999,"large":-1e999})", type));
  CHECK_FALSE(json::to_message(R"({"other":1e})", type));
}

TEST_CASE("Bytes are understood in each form that Go accepts", "[kvstore][json]") {
  const std::string value = GENERATE(R"("+/9hYg==")",
                                     R"("-_9hYg")",
                                     R"("+/9h\r\nYg=\n=\n")",
                                     R"("+/9hYh==")",
                                     R"("\u002B\/9hYg\u003d\u003d")",
                                     "[251, 255, 97, 98]");
  CHECK(read<etcdserverpb::PutRequest>(R"({"key":)" + value + "}").key() == "\373\377ab");
}

TEST_CASE("Text that is not base64 is refused", "[kvstore][json]") {
  const std::string value = GENERATE(R"("Y")",
                                     R"("YQ=")",
                                     R"("YQ==YQ==")",
                                     R"("YWJj=")",
                                     R"("Y Q==")",
                                     "\"Gr\xfc\xdf\"",
                                     "5",
                                     "[256]",
                                     "{}");
  CHECK_FALSE(complaint_about<etcdserverpb::PutRequest>(R"({"key":)" + value + "}").empty());
}

TEST_CASE("An integer is exact, or refused", "[kvstore][json]") {
  using etcdserverpb::RangeRequest;
  const auto limit = [](const std::string& text) { return R"({"limit":)" + text + "}"; };
  CHECK(read<RangeRequest>(limit("9223372036854775807")).limit() == INT64_MAX);
  CHECK(read<RangeRequest>(limit(R"("-9223372036854775808")")).limit() == INT64_MIN);
  CHECK(read<RangeRequest>(limit("1.5e3")).limit() == 1500);
  CHECK(read<RangeRequest>(limit("null")).limit() == 0);
  for (const char* wrong :
       {"9223372036854775808", "-9223372036854775809", "1e19", "1.5", "true", R"("")", "[1]"})
    CHECK_FALSE(complaint_about<RangeRequest>(limit(wrong)).empty());
}

TEST_CASE("An unsigned field takes no negative number", "[kvstore][json]") {
  CHECK_FALSE(complaint_about<etcdserverpb::MemberRemoveRequest>(R"({"ID":-1})").empty());
}

TEST_CASE("Strings become valid UTF-8, in requests and in errors", "[kvstore][json]") {
  const auto request =
      read<etcdserverpb::MemberAddRequest>(R"({"peerURLs":["\u00e4\ud83d\ude00\ud83d\t", ")"
                                           "\xc3\xa4\xfc\xc0\x80"
                                           R"("]})");
  CHECK(request.peerurls(0) == "\u00e4\U0001F600\uFFFD\t");
  CHECK(request.peerurls(1) == "\u00e4\uFFFD\uFFFD\uFFFD");
  CHECK(json::string_literal("\"\\\n\xfc") == R"("\"\\\u000a)"
                                              "\uFFFD\"");
}

TEST_CASE("A request that is cut off anywhere, or malformed, is refused", "[kvstore][json]") {
  using etcdserverpb::TxnRequest;
  const std::string whole =
      R"({"x":[1,{"y":"\u00e4\n"},true],"success":[{"request_put":{"key":"YQ=="}}]})";
  CHECK(complaint_about<TxnRequest>(whole).empty());
  for (std::size_t size = 0; size < whole.size(); ++size)
    CHECK_FALSE(complaint_about<TxnRequest>(whole.substr(0, size)).empty());
  for (const char* wrong : {R"({"x":1 "y":2})",
                            R"({"x":word})",
                            R"({"x":"\q"})",
                            "{,}",
                            "{}}",
                            R"({"success":[{"request_put":{},"request_range":{}}]})"})
    CHECK_FALSE(complaint_about<TxnRequest>(wrong).empty());
}

TEST_CASE("Arrays count towards the depth of a request", "[kvstore][json]") {
  const auto with_arrays = [](std::size_t count) {
    return complaint_about<etcdserverpb::RangeRequest>(R"({"note":)" + std::string(count, '[') +
                                                       std::string(count, ']') + "}");
  };
  CHECK(with_arrays(json::kMaxDepth - 1).empty());
  CHECK_THAT(with_arrays(json::kMaxDepth), Catch::Contains("more than 96 deep"));
  CHECK_THAT(with_arrays(1'000'000), Catch::Contains("more than 96 deep"));
}

TEST_CASE("The deepest transaction that is accepted can be answered", "[kvstore][json]") {
  const bool has_arrays = GENERATE(true, false);
  const auto around = [&](const std::string& operation) {
    return R"({"success":)" + (has_arrays ? "[" + operation + "]" : operation) + "}";
  };
  std::string request = around(R"({"request_range":{"key":"YQ=="}})");
  etcdserverpb::TxnResponse response;
  etcdserverpb::TxnResponse* innermost = &response;
  for (int level = 0; level < 30; ++level) {
    request = around(request.insert(0, R"({"request_txn":)").append("}"));
    innermost = innermost->add_responses()->mutable_response_txn();
  }
  innermost->add_responses()->mutable_response_range()->add_kvs()->set_key("a");

  CHECK(read<etcdserverpb::TxnRequest>(request).success_size() == 1);
  CHECK_THAT(write(response), Catch::Contains("YQ=="));
  CHECK_THAT(
      complaint_about<etcdserverpb::TxnRequest>(around(R"({"request_txn":)" + request + "}")),
      Catch::Contains("deep"));
}

TEST_CASE("Objects may follow each other", "[kvstore][json]") {
  std::string_view text = R"( {"a":{"b":"}\"{"}}{} {"c")";
  CHECK(json::take_object(text) == R"({"a":{"b":"}\"{"}})");
  CHECK(json::take_object(text) == "{}");
  CHECK(json::take_object(text) == R"({"c")");
  CHECK(json::take_object(text).empty());
  text = "[] {}";
  CHECK(json::take_object(text) == "[] {}");
}

}  // namespace kvstore::test
