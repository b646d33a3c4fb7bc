#include "gateway/json_error.hpp"

#include "json/json.hpp"

namespace kvstore {

namespace http = boost::beast::http;

http::status http_status(StatusCode code) {
  switch (code) {
    case StatusCode::ok:
      return http::status::ok;
    case StatusCode::cancelled:
      return http::status::request_timeout;
    case StatusCode::invalid_argument:
    case StatusCode::out_of_range:
      return http::status::bad_request;
    case StatusCode::deadline_exceeded:
      return http::status::gateway_timeout;
    case StatusCode::not_found:
      return http::status::not_found;
    case StatusCode::already_exists:
    case StatusCode::aborted:
      return http::status::conflict;
    case StatusCode::permission_denied:
      return http::status::forbidden;
    case StatusCode::resource_exhausted:
      return http::status::too_many_requests;
    case StatusCode::failed_precondition:
      return http::status::precondition_failed;
    case StatusCode::unimplemented:
      return http::status::not_implemented;
    case StatusCode::unavailable:
      return http::status::service_unavailable;
    case StatusCode::unauthenticated:
      return http::status::unauthorized;
    case StatusCode::unknown:
    case StatusCode::internal:
    case StatusCode::data_loss:
      break;
  }
  return http::status::internal_server_error;
}

HttpAnswer json_error(const Status& status) {
  const std::string text = json::string_literal(status.text);
  return {http_status(status.code),
          kJsonType,
          R"({"error":)" + text + R"(,"message":)" + text + R"(,"code":)" +
              std::to_string(static_cast<int>(status.code)) + "}"};
}

std::string json_error_line(const Status& status) {
  const http::status as_http = http_status(status.code);
  return R"({"error":{"grpc_code":)" + std::to_string(static_cast<int>(status.code)) +
         R"(,"http_code":)" + std::to_string(static_cast<unsigned>(as_http)) + R"(,"message":)" +
         json::string_literal(status.text) + R"(,"http_status":)" +
         json::string_literal(std::string(http::obsolete_reason(as_http))) + "}}\n";
}

}  // namespace kvstore
