#include "rpc/health_service.hpp"

#include "proto/health.pb.h"

namespace kvstore {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

namespace {

bool parse(std::string_view message, HealthCheckRequest& request) {
  return request.ParseFromArray(message.data(), static_cast<int>(message.size()));
}

/// Sends the service's status once, because it never changes, and stays open until the client
/// leaves.
class HealthWatch final : public StreamHandler {
 public:
  HealthWatch(const Methods& methods, Call& call) : methods_(methods), call_(call) {}

  void receive(std::string_view message) override {
    HealthCheckRequest request;
    if (!parse(message, request))
      return call_.finish({StatusCode::internal, "grpc: error unmarshalling request"});
    const bool is_known = request.service().empty() || methods_.has_service(request.service());
    HealthCheckResponse response;
    response.set_status(is_known ? HealthCheckResponse::SERVING
                                 : HealthCheckResponse::SERVICE_UNKNOWN);
    call_.send(response);
  }
  void receive_end() override {}  // as with every call that has one request

 private:
  const Methods& methods_;
  Call& call_;
};

}  // namespace

void add_health_methods(Methods& methods) {
  methods.add("/grpc.health.v1.Health/Check",
              Rule::anyone,
              {.answer = [&methods](const std::shared_ptr<Call>& call, std::string_view message) {
                HealthCheckRequest request;
                if (!parse(message, request))
                  return call->finish({StatusCode::internal, "grpc: error unmarshalling request"});
                if (!request.service().empty() && !methods.has_service(request.service()))
                  return call->finish({StatusCode::not_found, "unknown service"});
                HealthCheckResponse response;
                response.set_status(HealthCheckResponse::SERVING);
                call->send(response);
                call->finish({});
              }});
  methods.add("/grpc.health.v1.Health/List",
              Rule::anyone,
              {.answer = [](const std::shared_ptr<Call>& call, std::string_view /*message*/) {
                grpc::health::v1::HealthListResponse response;
                (*response.mutable_statuses())[""].set_status(HealthCheckResponse::SERVING);
                call->send(response);
                call->finish({});
              }});
  methods.add("/grpc.health.v1.Health/Watch", Rule::anyone, {.open = [&methods](Call& call) {
                return std::make_unique<HealthWatch>(methods, call);
              }});
}

}  // namespace kvstore
