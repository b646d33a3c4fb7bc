#include "rpc/health_service.hpp"

#include "proto/health.pb.h"
#include "rpc/alarms.hpp"

namespace kvstore {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

namespace {

bool parse(std::string_view message, HealthCheckRequest& request) {
  return request.ParseFromArray(message.data(), static_cast<int>(message.size()));
}

HealthCheckResponse::ServingStatus status_of(const std::function<bool()>& is_serving) {
  return is_serving() ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING;
}

}  // namespace

/// Sends the service's status and each change of it, until the client leaves.
class HealthService::Watch final : public StreamHandler {
 public:
  Watch(HealthService& service, const Methods& methods, Call& call)
      : all_(service.watches_),
        place_(all_.insert(all_.end(), this)),
        is_serving_(service.is_serving_),
        methods_(methods),
        call_(call) {}
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;
  Watch(Watch&&) = delete;
  Watch& operator=(Watch&&) = delete;
  ~Watch() override { all_.erase(place_); }

  void receive(std::string_view message) override {
    HealthCheckRequest request;
    if (!parse(message, request))
      return call_.finish({StatusCode::internal, "grpc: error unmarshalling request"});
    is_known_ = request.service().empty() || methods_.has_service(request.service());
    response_.set_status(is_known_ ? status_of(is_serving_) : HealthCheckResponse::SERVICE_UNKNOWN);
    call_.send(response_);
  }
  void receive_end() override {}  // as with every call that has one request

  void update() {
    if (!is_known_ || response_.status() == status_of(is_serving_)) return;
    response_.set_status(status_of(is_serving_));
    call_.send(response_);
  }

 private:
  std::list<Watch*>& all_;
  std::list<Watch*>::iterator place_;
  const std::function<bool()>& is_serving_;
  const Methods& methods_;
  Call& call_;
  HealthCheckResponse response_;
  bool is_known_ = false;
};

void HealthService::tick() const {
  for (Watch* watch : watches_)
    watch->update();
}

void HealthService::add_to(Methods& methods, const ServiceContext& context) {
  is_serving_ = [&] { return !methods.is_out_of_service() && !is_full_unlike_quorum(context); };
  methods.add(
      "/grpc.health.v1.Health/Check",
      Rule::anyone,
      {.answer = [this, &methods](const std::shared_ptr<Call>& call, std::string_view message) {
        HealthCheckRequest request;
        if (!parse(message, request))
          return call->finish({StatusCode::internal, "grpc: error unmarshalling request"});
        if (!request.service().empty() && !methods.has_service(request.service()))
          return call->finish({StatusCode::not_found, "unknown service"});
        HealthCheckResponse response;
        response.set_status(status_of(is_serving_));
        call->send(response);
        call->finish({});
      }});
  methods.add("/grpc.health.v1.Health/List",
              Rule::anyone,
              {.answer = [this](const std::shared_ptr<Call>& call, std::string_view /*message*/) {
                grpc::health::v1::HealthListResponse response;
                (*response.mutable_statuses())[""].set_status(status_of(is_serving_));
                call->send(response);
                call->finish({});
              }});
  methods.add("/grpc.health.v1.Health/Watch", Rule::anyone, {.open = [this, &methods](Call& call) {
                return std::make_unique<Watch>(*this, methods, call);
              }});
}

}  // namespace kvstore
