// The HTTP client of a build without libcurl, which refuses to be configured.
#include "net/drivers/failure.hpp"
#include "net/drivers/http_client.hpp"

namespace troupe::net::drivers {
namespace {

constexpr auto without_curl =
  "this program was built without HTTP clients; build it with -DTROUPE_CURL=ON";

} // namespace

struct http_client::handles {};

http_options http_options_of(const boost::json::object&, url) {
  throw bad_setting{without_curl};
}

void http_response::demand_success() const {
  throw misconfigured(without_curl);
}

http_client::http_client(const http_options&) {
  throw misconfigured(without_curl);
}

http_client::~http_client() = default;

http_response http_client::ask(const http_request&, const std::stop_token&) {
  throw misconfigured(without_curl);
}

} // namespace troupe::net::drivers
