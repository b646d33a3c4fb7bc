// A replicated job queue with an HTTP front. Any member takes any request.
//   POST /sessions                               opens a session: its number
//   POST /jobs       Session: 7, Sequence: 1     enqueues the body, once, however often it is sent
//   POST /take?visibility_ms=30000&wait_ms=0     a job, with the headers Job and Receipt; 204: none
//   POST /acknowledge?job=1&receipt=1            it is finished; 410: others can have it by now
//   GET  /counts, /metrics; POST /members (peer URLs as body); DELETE /members/ID
#include <charconv>
#include <iostream>
#include <thread>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

#include "raftkit/certificate_metrics.hpp"
#include "raftkit/program.hpp"
#include "raftkit/prometheus.hpp"
#include "raftkit/service.hpp"

#include "queue.hpp"

namespace {

namespace http = boost::beast::http;
using http::status;
using raftkit::Bytes;
using raftkit::Errc;
using Request = http::request<http::string_body>;
using Response = http::response<http::string_body>;

Response reply(status code, std::string_view body = {}) {
  return {code, 11, std::string(body)};
}

Response refusal(const raftkit::Error& error) {
  if (error == Errc::session_expired) return reply(status::gone, "session expired");
  const bool is_wrong = error == Errc::invalid_argument;  // Any other call may be tried again.
  return reply(is_wrong ? status::bad_request : status::service_unavailable, error.message());
}

Response reply(const raftkit::Result<raftkit::ProposeResult>& done) {
  if (!done) return refusal(done.error());
  std::istringstream in{std::string(done->result.view())};
  std::string outcome, job, receipt;
  if (!(in >> outcome)) return reply(status::ok, to_string(done->index));  // a new session
  if (!(in >> job >> receipt)) return reply(outcome == "none" ? status::no_content : status::gone);
  Response response = reply(status::ok, in.str().substr(static_cast<std::size_t>(in.tellg()) + 1));
  response.set("Job", job);
  response.set("Receipt", receipt);
  return response;
}

/// The one after `name`, or `value`.
std::uint64_t number(boost::beast::string_view text,
                     const char* name = "",
                     std::uint64_t value = 0) {
  const auto at = text.find(name);
  if (at != text.npos) std::from_chars(text.data() + at + std::strlen(name), text.end(), value);
  return value;
}

Response take(const raftkit::Replica& queue, boost::beast::string_view target) {
  using Clock = std::chrono::steady_clock;
  const auto command = "take " + std::to_string(number(target, "visibility_ms=", 30'000));
  const auto end = Clock::now() + std::chrono::milliseconds(
                                      std::min<std::uint64_t>(number(target, "wait_ms="), 60'000));
  for (;;) {  // Another client may be faster.
    Response response = reply(queue.propose(Bytes::copy_of(command)));
    if (response.result() != status::no_content || Clock::now() >= end ||
        !queue.watch(Bytes::copy_of("free"), Bytes::copy_of("no"), {.timeout = end - Clock::now()}))
      return response;
  }
}

Response handle(const raftkit::Replica& queue, raftkit::Metrics& metrics, const Request& request) {
  const auto target = request.target();
  const auto is = [&](http::verb verb, const char* path) {
    return request.method() == verb && target.starts_with(path);
  };
  if (is(http::verb::post, "/sessions"))
    return reply(queue.forward(raftkit::OpenSession{{.timeout = std::chrono::minutes(10)}}));
  if (is(http::verb::post, "/jobs")) {
    const raftkit::SessionId session(number(request["Session"]));
    const auto sequence = number(request["Sequence"]);  // our clients wait for each answer
    const auto put = Bytes::copy_of("put " + request.body());
    return reply(queue.forward(raftkit::SessionCommand{session, sequence, sequence, put}));
  }
  if (is(http::verb::post, "/take")) return take(queue, target);
  if (is(http::verb::post, "/acknowledge"))
    return reply(queue.propose(Bytes::copy_of("finish " + std::to_string(number(target, "job=")) +
                                              ' ' + std::to_string(number(target, "receipt=")))));
  if (is(http::verb::get, "/counts")) {
    const auto jobs = queue.query(Bytes::copy_of("count"));
    return jobs ? reply(status::ok, jobs->view()) : refusal(jobs.error());
  }
  if (is(http::verb::post, "/members")) {
    const auto added = queue.add_learner(request.body());
    return added ? reply(status::ok, to_string(*added) + '\n') : refusal(added.error());
  }
  if (is(http::verb::delete_, "/members/")) {
    const auto member = raftkit::parse_node_id({target.data() + 9, target.size() - 9});
    const auto removed = queue.remove(member.value_or(raftkit::NodeId()));
    return removed ? reply(status::ok) : refusal(removed.error());
  }
  return is(http::verb::get, "/metrics") ? reply(status::ok, metrics.text())
                                         : reply(status::not_found);
}

void serve(boost::asio::ip::tcp::socket client,
           const raftkit::Replica& queue,
           raftkit::Metrics* metrics) {
  boost::beast::flat_buffer buffer;
  raftkit::error_code failed;
  for (Request request; !failed && http::read(client, buffer, request, failed) > 0; request = {}) {
    Response response = handle(queue, *metrics, request);
    response.keep_alive(request.keep_alive());
    response.prepare_payload();
    if (http::write(client, response, failed) == 0 || !request.keep_alive()) return;
  }
}

}  // namespace

int main(int argc, char** argv) try {
  namespace config = raftkit::config;
  raftkit::LaunchOptions options;
  auto urls = config::parse_url_list("http://localhost:8080").value();
  config::OptionTable table({.name = "jobs", .version_text = "1\n", .environment_prefix = "JOBS_"});
  config::add_member_options(table, options.member);
  table.add_flag("listen-client-urls", "URL to listen on for client requests.", config::bind(urls));
  const auto start = raftkit::start_program(table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;

  const auto io = std::make_shared<boost::asio::io_context>();
  const auto metrics = std::make_shared<raftkit::Metrics>();
  options.log_sink = start.log;
  options.metrics = metrics->make_sink("jobs");
  options.member.peer_tls.options.expiry_sink = raftkit::make_expiry_sink(*metrics, "jobs", "peer");
  options.state_machine = [clock = raftkit::make_cluster_clock()](const auto&) {
    return raftkit::SessionStateMachine::create(std::make_unique<Queue>(), clock);
  };
  auto port = raftkit::listen(io->get_executor(), urls.front());
  if (!port) return raftkit::report(*start.log, port.error());
  auto service = raftkit::Service::start(options);
  if (!service) return raftkit::report(*start.log, service.error());
  std::thread([io, metrics, port = *std::move(port), queue = raftkit::Replica(*service)]() mutable {
    for (;;)  // It keeps what the clients' threads use until the process ends.
      std::thread(serve, port.accept(), queue, metrics.get()).detach();
  }).detach();
  return service->run_until_signal();
} catch (const std::exception& failure) {
  std::cerr << "jobs: " << failure.what() << '\n';
  return 1;
}
