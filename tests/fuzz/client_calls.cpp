// What a client sends to a host of the second release. Whatever that host proposes at the level 0,
// a replica of the first release must be able to apply.
#include "client/gateway.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "support/typed_shop.hpp"
#include "testing/check.hpp"
#include "typed/memory_machine.hpp"

namespace raftkit::fuzz {

namespace {

using testing::require;
namespace shop = test::shop;

/// The shop without the marks, whose handler a client can make throw.
template <int Release>
struct Seats : shop::OnDatabase<Release> {
  using Requests = std::
      variant<shop::Take<Release>, shop::Free, shop::Look<Release>, shop::Holders, shop::Expire>;
};

class OlderReplica final : public client::Backend {
 public:
  void forward(GroupId /*group*/,
               SessionRequest request,
               std::chrono::milliseconds /*timeout*/,
               std::function<void(Result<ProposeResult>)> done) override {
    const auto* const numbered = std::get_if<SessionCommand>(&request);
    if (numbered == nullptr) return done(ProposeResult{});
    if (machine_.command_versions().of(numbered->command) > 0) return done(Errc::level_too_low);
    const Command command{{}, numbered->command};
    Bytes result;
    machine_.apply({&command, 1}, {}, {&result, 1});
    done(ProposeResult{{}, result});
  }
  void query(GroupId /*group*/,
             Bytes question,
             std::optional<Bytes> /*known*/,
             std::chrono::milliseconds /*timeout*/,
             std::function<void(Result<Bytes>)> done) override {
    done(machine_.answer_query(question));
  }
  void locate(GroupId /*group*/, std::function<void(std::string)> done) override { done(""); }
  [[nodiscard]] std::vector<std::string> client_urls() const override { return {}; }
  [[nodiscard]] ClusterId cluster() const override { return ClusterId{1}; }
  [[nodiscard]] Result<detail::KeyGroups> key_groups() const override {
    return detail::KeyGroups();
  }
  [[nodiscard]] std::chrono::nanoseconds now() const override { return {}; }
  [[nodiscard]] std::uint64_t draw_secret() override { return 1; }

 private:
  typed::MemoryMachine machine_{detail::machine_type<Seats<0>>(), {}, [] { return 0; }};
};

void check(std::string_view body) {
  const auto gateway = std::make_shared<client::Gateway>(
      std::make_unique<OlderReplica>(), detail::machine_type<Seats<1>>(), 1 << 20, nullptr);
  std::size_t responses = 0;
  const auto begun = gateway->serve(body, {}, [&](const client::Answers& answers) {
    ++responses;
    require(base::decode_record<client::Answers>(base::encode_record(answers)).has_value(),
            "a response cannot be read");
  });
  require(responses == (begun ? 1 : 0), "a request has not exactly one response");
}

}  // namespace

std::vector<std::string> examples() {
  using Kind = client::Call::Kind;
  // The second names an empty new field, which the first release would refuse.
  const std::vector<client::Request> commands = {
      {1, "\x93\xA1s\x92\xA1h\x01\x64"}, {1, "\x92\xA1t\x93\xA1h\x01\xC0"}, {2, "\x91\xA1s"}};
  const client::Calls calls{ClusterId{1},
                            {{Kind::open, GroupId{0}},
                             {Kind::command, {}, commands, 1, 1},
                             {Kind::watch, {}, {{4, "\x90"}}}},
                            true};
  return {std::string(base::encode_record(calls).view())};
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::check(raftkit::fuzz::Input(data, size).rest());
  return 0;
}
