// A replicated job queue with an HTTP front. Any member takes any request.
//   POST /sessions                               opens a session: its number
//   POST /jobs       Session: 7, Sequence: 1     enqueues the body, once, however often it is sent
//   POST /take?visibility_ms=30000               a job, with the headers Job and Receipt; 204: none
//   POST /acknowledge?job=1&receipt=1            it is finished; 410: others can have it by now
//   GET  /counts, /metrics; POST /members (peer URLs as body); DELETE /members/ID
#include <charconv>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

#include "raftkit/certificate_metrics.hpp"
#include "raftkit/program.hpp"
#include "raftkit/prometheus.hpp"
#include "raftkit/session_client.hpp"

#include "queue.hpp"

#ifdef BOOST_ASIO_HAS_CO_AWAIT  // Boost 1.74 knows no coroutines of clang's
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::awaitable;
using asio::use_awaitable;
using http::status;
using raftkit::Bytes;
using raftkit::SessionStatus;
using Request = http::request<http::string_body>;
using Response = http::response<http::string_body>;

struct Server {
  raftkit::Node& node;
  const Queue& queue;
  const raftkit::ClusterClock& clock;
  raftkit::Metrics& metrics;
};

Response reply(status code, const std::string& body = {}) {
  return {code, 11, body};
}

/// The one after `name`, or `value`.
std::uint64_t number(boost::beast::string_view text,
                     boost::beast::string_view name = "",
                     std::uint64_t value = 0) {
  const auto at = text.find(name);
  if (at != text.npos) std::from_chars(text.data() + at + name.size(), text.end(), value);
  return value;
}

awaitable<Response> propose(Server& service, const raftkit::Result<Bytes> command) {
  if (!command) co_return reply(status::bad_request, command.error().message());
  const auto done = co_await service.node.async_propose(*command, use_awaitable);
  const auto answer = raftkit::decode_session_answer(done.result).value();
  if (answer.status == SessionStatus::opened) co_return reply(status::ok, to_string(answer.index));
  if (answer.status == SessionStatus::expired) co_return reply(status::gone, "session expired");
  if (answer.status != SessionStatus::applied)
    co_return reply(status::conflict, "stale or refused sequence number");
  const std::string text(answer.response.view());
  std::istringstream in(text);
  std::string outcome, job, receipt;
  in >> outcome >> job >> receipt;
  if (outcome != "done") co_return reply(outcome == "none" ? status::no_content : status::gone);
  Response response = reply(status::ok, text.substr(static_cast<std::size_t>(in.tellg()) + 1));
  response.set("Job", job);
  response.set("Receipt", receipt);
  co_return response;
}

awaitable<Response> handle(Server& service, const Request& request) {
  const auto target = request.target();
  const auto now = service.clock.now();
  const auto is = [&](http::verb verb, const char* path) {
    return request.method() == verb && target.starts_with(path);
  };
  if (is(http::verb::post, "/sessions")) {
    const raftkit::OpenSession open{{.timeout = std::chrono::minutes(10)}};
    co_return co_await propose(service, encode_session_request(open, now));
  }
  if (is(http::verb::post, "/jobs")) {
    const raftkit::SessionId session(number(request["Session"]));
    const auto sequence = number(request["Sequence"]);  // our clients wait for each answer
    const auto command = Bytes::copy_of("put " + request.body());
    co_return co_await propose(service,
                               encode_session_command(session, sequence, sequence, command, now));
  }
  if (is(http::verb::post, "/take") || is(http::verb::post, "/acknowledge")) {
    const auto command = target.starts_with("/take")
                             ? "take " + std::to_string(number(target, "visibility_ms=", 30'000))
                             : "finish " + std::to_string(number(target, "job=")) + ' ' +
                                   std::to_string(number(target, "receipt="));
    co_return co_await propose(service,
                               raftkit::encode_plain_command(Bytes::copy_of(command), now));
  }
  if (is(http::verb::get, "/counts")) {
    const auto jobs =
        co_await service.node.async_read([&] { return service.queue.size(); }, use_awaitable);
    co_return reply(status::ok, std::to_string(jobs) + " jobs\n");
  }
  if (is(http::verb::post, "/members")) {
    const auto added = co_await service.node.async_add_learner(request.body(), use_awaitable);
    co_return reply(status::ok, to_string(added) + '\n');
  }
  if (is(http::verb::delete_, "/members/")) {
    const auto member = raftkit::parse_node_id({target.data() + 9, target.size() - 9});
    co_await service.node.async_remove(member.value_or(raftkit::NodeId()), use_awaitable);
    co_return reply(status::ok);
  }
  if (is(http::verb::get, "/metrics")) co_return reply(status::ok, service.metrics.text());
  co_return reply(status::not_found);
}

awaitable<void> serve(asio::ip::tcp::socket socket, Server& service) {
  boost::beast::flat_buffer buffer;
  for (bool goes_on = true; goes_on;) {
    Request request;
    co_await http::async_read(socket, buffer, request, use_awaitable);
    Response response;
    try {
      response = co_await handle(service, request);
    } catch (const boost::system::system_error& failed) {  // its text says whether to try again
      response = reply(status::service_unavailable, failed.code().message() + '\n');
    }
    response.keep_alive(goes_on = request.keep_alive());
    response.prepare_payload();
    co_await http::async_write(socket, response, use_awaitable);
  }
}

awaitable<void> accept(asio::ip::tcp::acceptor port, Server& service) {
  for (;;) {
    auto socket = co_await port.async_accept(use_awaitable);
    asio::co_spawn(port.get_executor(), serve(std::move(socket), service), asio::detached);
  }
}

}  // namespace

int main(int argc, char** argv) {
  namespace config = raftkit::config;
  raftkit::LaunchOptions options;
  auto client_urls = config::parse_url_list("http://localhost:8080").value();
  config::OptionTable table({.name = "jobs", .version_text = "1\n", .environment_prefix = "JOBS_"});
  config::add_member_options(table, options.member);
  table.add({.name = "listen-client-urls",
             .group = "Member",
             .help = "URL to listen on for client requests."},
            config::bind(client_urls));
  const auto start = raftkit::start_program(table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;

  const auto clock = raftkit::make_cluster_clock();
  raftkit::Metrics metrics;
  Queue queue;
  options.log_sink = start.log;
  options.metrics = metrics.make_sink("jobs");
  options.member.peer_tls.options.expiry_sink = raftkit::make_expiry_sink(metrics, "jobs", "peer");
  options.state_machine = [&](const raftkit::StateMachineHome&) {
    return raftkit::SessionStateMachine::create(queue, clock);
  };
  asio::io_context io;
  auto port = raftkit::listen(io.get_executor(), client_urls.front());
  if (!port) return raftkit::report(*start.log, port.error());
  const auto member = raftkit::launch(io.get_executor(), options);
  if (!member) return raftkit::report(*start.log, member.error());
  Server service{(*member)->node(), queue, *clock, metrics};
  asio::co_spawn(io, accept(*std::move(port), service), [](const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
  });
  return raftkit::run_until_signal(io, **member);
}
#endif
