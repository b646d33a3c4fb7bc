// A replicated SQLite service. Any member takes any request, and clients are not authenticated.
//
// Each request is a line, and so is its answer: "ok ...", "error REASON", or "retry REASON", after
// which the client sends the same line again, to any member.
//
//   session                     opens a session and returns its ID
//   write SESSION SEQUENCE SQL  runs SQL once; SEQUENCE counts the session's writes from 1
//   read SQL                    runs a linearizable query
//   add PEER-URL                adds a learner and returns its ID; start it with --initial-join
//   promote ID                  makes the learner a voter once it has caught up
//   remove ID                   removes a member
//
// SIGUSR1 writes a backup to --backup-file. A new cluster starts from --initial-backup or from
// --initial-database.
#include <algorithm>
#include <sstream>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio.hpp>

#include "raftkit/backup.hpp"
#include "raftkit/file_snapshot.hpp"
#include "raftkit/program.hpp"
#include "raftkit/retry.hpp"
#include "raftkit/session_client.hpp"

#include "sql_state_machine.hpp"

#ifdef BOOST_ASIO_HAS_CO_AWAIT  // Boost 1.74 does not support clang's coroutines.
namespace {

namespace asio = boost::asio;
using asio::awaitable;
using asio::use_awaitable;
using raftkit::Bytes;
using raftkit::Result;
using raftkit::SessionStatus;
using replicated_sql::SqlStateMachine;

constexpr std::size_t kMaxLineBytes = std::size_t{1} << 20;

struct Server {
  raftkit::Node& node;
  SqlStateMachine& database;
  const raftkit::ClusterClock& clock;
};

awaitable<std::string> propose(Server& service, const Result<Bytes> request) {
  if (!request) co_return "error " + request.error().message();
  const auto applied = co_await service.node.async_propose(*request, use_awaitable);
  const auto answer = raftkit::decode_session_answer(applied.result).value();
  if (answer.status == SessionStatus::applied) co_return std::string(answer.response.view());
  if (answer.status == SessionStatus::opened) co_return "ok " + to_string(answer.index);
  if (may_retry(answer.status)) co_return "retry earlier writes of the session are unanswered";
  co_return "error the session has expired, or has moved past this sequence number";
}

awaitable<std::string> handle(Server& service, const std::string line) {
  std::istringstream words(line);
  std::string verb;
  std::string rest;
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  words >> verb;
  if (verb == "write") words >> session >> sequence;
  std::getline(words >> std::ws, rest);

  const auto now = service.clock.now();
  if (verb == "session") {
    const raftkit::SessionRequest open = raftkit::OpenSession();
    co_return co_await propose(service, encode_session_request(open, now));
  }
  if (verb == "write") {
    const auto request = encode_session_command(
        raftkit::SessionId(session), sequence, sequence, Bytes::copy_of(rest), now);
    co_return co_await propose(service, request);
  }
  if (verb == "read") {
    const auto query = [&database = service.database, rest] { return database.query(rest); };
    co_return co_await service.node.async_read(query, use_awaitable);
  }
  if (verb == "add")
    co_return "ok " + to_string(co_await service.node.async_add_learner(rest, use_awaitable));
  const auto member = raftkit::parse_node_id(rest);
  if (verb == "promote" && member) {
    co_await service.node.async_promote(*member, use_awaitable);
  } else if (verb == "remove" && member) {
    co_await service.node.async_remove(*member, use_awaitable);
  } else {
    co_return "error the request is not session, write, read, add, promote ID or remove ID";
  }
  co_return "ok";
}

/// Ends with an exception when the client disconnects.
awaitable<void> converse(Server& service, asio::ip::tcp::socket socket) {
  std::string received;
  while (true) {
    const std::size_t length = co_await asio::async_read_until(
        socket, asio::dynamic_buffer(received, kMaxLineBytes), '\n', use_awaitable);
    const std::string line = received.substr(0, length - 1);
    received.erase(0, length);
    std::string answer;
    try {
      answer = co_await handle(service, line);
    } catch (const boost::system::system_error& error) {
      // Sessions make writes idempotent, and a membership change that is repeated is refused.
      const bool retry = raftkit::may_retry(error.code(), raftkit::Idempotent::yes);
      answer = (retry ? "retry " : "error ") + error.code().message();
    }
    std::replace(answer.begin(), answer.end(), '\n', ' ');
    answer.push_back('\n');
    co_await asio::async_write(socket, asio::buffer(answer), use_awaitable);
  }
}

awaitable<void> accept_clients(Server& service, asio::ip::tcp::acceptor acceptor) {
  while (true) {
    boost::system::error_code failed;
    auto socket = co_await acceptor.async_accept(asio::redirect_error(use_awaitable, failed));
    if (failed) continue;
    asio::co_spawn(acceptor.get_executor(), converse(service, std::move(socket)), asio::detached);
  }
}

Result<std::unique_ptr<raftkit::SnapshotSource>> open_existing_database(const std::string& path) {
  auto& disk = raftkit::storage::posix_disk();
  for (const std::string& journal : {path + "-wal", path + "-journal"}) {
    if (const auto size = disk.file_size(journal); size && *size > 0) {
      return raftkit::Error(raftkit::Errc::invalid_option,
                            "--initial-database: " + journal +
                                " may hold changes; pass a copy that VACUUM INTO has made");
    }
  }
  return raftkit::storage::make_file_snapshot_source(disk, {}, path);
}

}  // namespace

int main(int argc, char** argv) {
  namespace config = raftkit::config;
  raftkit::LaunchOptions options;
  auto client_urls = config::parse_url_list("http://localhost:8000").value();
  std::string initial_database;
  config::OptionTable table({.name = "replicated_sql", .version_text = "replicated_sql 1\n"});
  config::add_member_options(table, options.member);
  table.add({.name = "listen-client-urls", .group = "Member", .help = "The URL to serve SQL at."},
            config::bind(client_urls));
  table.add({.name = "initial-database",
             .group = "Member",
             .help = "A SQLite file to start a new cluster from; the same on each initial member."},
            config::bind(initial_database));
  const auto start = raftkit::start_program(table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;

  const auto clock = raftkit::make_cluster_clock();
  options.log_sink = start.log;
  options.state_machine = [&](const raftkit::StateMachineHome& home) {
    return std::make_unique<SqlStateMachine>(
        *home.disk, home.directory, home.is_first_start, clock);
  };
  if (!initial_database.empty()) {
    options.seed =
        raftkit::seed_from_source([&] { return open_existing_database(initial_database); });
  }

  asio::io_context io;
  auto acceptor = raftkit::listen(io.get_executor(), client_urls.front());
  if (!acceptor) return raftkit::report(*start.log, acceptor.error());
  const auto member = raftkit::launch(io.get_executor(), options);
  if (!member) return raftkit::report(*start.log, member.error());
  Server service{
      (*member)->node(), static_cast<SqlStateMachine&>((*member)->state_machine()), *clock};
  asio::co_spawn(io, accept_clients(service, *std::move(acceptor)), asio::detached);
  return raftkit::run_until_signal(io, **member);
}
#else
int main() {
  return 77;
}
#endif
