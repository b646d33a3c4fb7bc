#include "tls/trial.hpp"

#include <algorithm>

#include "raftkit/stream.hpp"

#include "tls/session.hpp"

namespace raftkit::tls {

namespace {

/// Moves what `to` has room for. False if there was nothing to move.
bool pass_output(Session& from, Session& to) {
  std::vector<std::byte>& output = from.output();
  if (output.empty() || to.has_input()) return false;
  const auto room = to.input_room();
  const auto end =
      output.begin() + static_cast<std::ptrdiff_t>(std::min(room.size(), output.size()));
  to.on_received(
      static_cast<std::size_t>(std::copy(output.begin(), end, room.begin()) - room.begin()));
  output.erase(output.begin(), end);
  return true;
}

Result<void> shake_hands(Session& client, Session& server) {
  do {
    for (Session* side : {&client, &server}) {
      const Session::Step step = side->shake_hands();
      if (!step || !step->failed) continue;
      return Error(Errc::invalid_option,
                   side->why_refused().empty() ? describe(step->failed) : side->why_refused());
    }
  } while (pass_output(client, server) || pass_output(server, client));
  return {};
}

}  // namespace

Result<void> try_handshake(SSL_CTX& port, SSL_CTX& calls) {
  const auto no_rules = std::make_shared<const Rules>();
  Session server(port, no_rules);
  Session client(calls, no_rules, "localhost");
  for (const Session* side : {&server, &client}) {
    SSL_set_verify(side->connection(),
                   SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                   [](int /*is_good*/, X509_STORE_CTX* /*store*/) { return 1; });
  }
  return shake_hands(client, server);
}

Result<void> try_as_peer(const Credentials& own, const std::string& host) {
  auto& contexts = const_cast<Credentials&>(own);  // Asio's accessor is not const
  Session server(*contexts.port.native_handle(), own.rules);
  Session client(*contexts.calls.native_handle(), own.rules, host);
  return shake_hands(client, server);
}

}  // namespace raftkit::tls
