// Helpers for the main function of a member's process, to be used with launch(): option parsing,
// logging, a client port and signal handling.
//
//   int main(int argc, char** argv) {
//     raftkit::LaunchOptions options;
//     raftkit::config::OptionTable table({.name = "example", .version_text = "example 1\n"});
//     raftkit::config::add_member_options(table, options.member);
//     const auto start = raftkit::start_program(table, options.member, argc, argv);
//     if (start.exit_status) return *start.exit_status;
//     options.log_sink = start.log;
//     options.state_machine = ...;
//
//     boost::asio::io_context io;
//     auto member = raftkit::launch(io.get_executor(), options);
//     if (!member) return raftkit::report(*start.log, member.error());
//     return raftkit::run_until_signal(io, **member);
//   }
//
// Tier: expert.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "raftkit/config.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/result.hpp"

namespace raftkit {

class HostInstance;

/// Opens a listening socket for clients. Call it before launch(), so that a first start that fails
/// here can be repeated with other options. `option` is the name of the option that supplied the
/// URL, without the leading dashes. The hosts 0.0.0.0 and [::] both listen on IPv4 and IPv6, so a
/// client of IPv4 then has an IPv4-mapped IPv6 address.
/// Errors: address_unavailable, whose message names the option, the URL, the reason and the fix.
[[nodiscard]] Result<boost::asio::ip::tcp::acceptor> listen(
    const boost::asio::any_io_executor& executor,
    const config::Url& url,
    std::string_view option = "listen-client-urls");

/// Runs `io` on this thread until SIGINT or SIGTERM arrives or the member fails. Then stops the
/// member and `io`. Other threads may run `io` too: the call itself starts and joins `threads` - 1
/// of them, on which an exception from a handler ends the process. Returns the exit status: 0 after
/// a signal, kRemovedExitStatus if the member was removed, or 1 after any other failure, which is
/// logged.
///
/// If --backup-file is set, SIGUSR1 starts a backup to that file, and its result is logged. SIGUSR2
/// calls Node::repair(), unless the program has a handler for it already.
[[nodiscard]] int run_until_signal(boost::asio::io_context& io,
                                   Instance& member,
                                   std::size_t threads = 1);

/// Runs `io` on `threads` threads, including this one, until SIGINT or SIGTERM arrives or the host
/// fails. Then stops the host and `io`. Returns 0 after a signal, or 1 if the host as a whole has
/// failed. A group that fails or is removed does not end the call: see HostStatus::failed. SIGUSR2
/// repairs the suspended replicas that the host owns.
[[nodiscard]] int run_until_signal(boost::asio::io_context& io,
                                   HostInstance& host,
                                   std::size_t threads = 1);

}  // namespace raftkit
