// The state that the parts of one TCP transport share.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/stream.hpp"
#include "raftkit/tcp_transport.hpp"

#include "base/no_throw.hpp"
#include "base/random.hpp"
#include "transport/context.hpp"
#include "transport/http/encounters.hpp"
#include "transport/http/handshake.hpp"
#include "transport/http/http_call.hpp"
#include "transport/http/resolver.hpp"
#include "transport/tcp/own_urls.hpp"

namespace raftkit::transport {

/// Owner: the executor; `options` never change.
struct TcpContext : TransportContext {
  TcpContext(asio::any_io_executor the_executor,
             TcpTransportOptions the_options,
             std::shared_ptr<LogSink> the_log,
             std::uint64_t seed)
      : TransportContext(std::move(the_executor), std::move(the_log)),
        options(std::move(the_options)),
        random(seed),
        resolver(executor, options.look_up) {}

  /// TcpTransportOptions::admit_program.
  [[nodiscard]] Result<void> admit_program(const PeerProgram& peer) const {
    if (!options.admit_program) return {};
    return base::no_throw(Errc::protocol_mismatch, [&] { return options.admit_program(peer); });
  }

  TcpTransportOptions options;
  OwnUrls own_urls;          ///< from start() on
  std::shared_ptr<Tls> tls;  ///< from start() on
  base::Random random;
  Resolver resolver;
  /// Hello::process. It does not follow from `options.seed`, which a copy of the machine shares.
  std::uint64_t process = 0;
  std::map<NodeId, std::vector<std::string>> host_urls;  ///< of a host's peers, from set_peers()
  Encounters encounters;
};

using TcpContextPtr = std::shared_ptr<TcpContext>;

/// Who we are, for a call to `peer`.
[[nodiscard]] Hello hello_to(TcpContext& context, NodeId peer, StreamKind kind);

[[nodiscard]] std::shared_ptr<HttpCall> call_to(TcpContext& context,
                                                Url url,
                                                std::chrono::milliseconds unanswered);

[[nodiscard]] inline PeerProgram program_of(const Welcome& welcome) {
  return {welcome.from, welcome.program_version, welcome.version};
}
[[nodiscard]] inline PeerProgram program_of(const Hello& hello) {
  return {hello.from, hello.program_version, hello.versions.max};
}

/// What an answer means, and whether the handler wants to talk to whoever gave it.
[[nodiscard]] Result<Welcome> welcomed(const TcpContext& context,
                                       const Hello& hello,
                                       const HttpExchange& exchange);

}  // namespace raftkit::transport
