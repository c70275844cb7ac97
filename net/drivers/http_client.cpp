#include "net/drivers/http_client.hpp"

#include "base/version.hpp"
#include "net/drivers/failure.hpp"

#include <cstdlib>
#include <curl/curl.h>

namespace troupe::net::drivers {
namespace {

class curl_list {
public:
  void add(const std::string& line) {
    auto* head = curl_slist_append(head_.get(), line.c_str());
    if (head == nullptr)
      throw std::bad_alloc{};
    if (!head_)
      head_.reset(head);
  }
  curl_slist* get() const { return head_.get(); }

private:
  std::unique_ptr<curl_slist, void (*)(curl_slist*)> head_{nullptr,
                                                           curl_slist_free_all};
};

curl_list header_list(std::string_view lines, bool is_signed) {
  curl_list list;
  if (!is_signed)        // libcurl 7 would sign the header that this removes.
    list.add("Expect:"); // no round trip before a large body
  for (const auto line : split(lines, '\n')) {
    std::string header{line};
    if (header.find(':') + 1 == header.size())
      header.back() = ';'; // how libcurl is told of an empty value
    list.add(header);
  }
  return list;
}

struct response_writer {
  http_response& response;
  std::size_t size_max;
};

std::size_t keep_beginning(char* bytes, std::size_t, std::size_t size,
                           void* to) noexcept {
  const auto& writer = *static_cast<response_writer*>(to);
  const auto room = writer.size_max - writer.response.body.size();
  writer.response.body.append(bytes, std::min(size, room));
  if (size > room)
    writer.response.truncated = true;
  return size;
}

outcome::kind kind_of_status(long status, std::string_view body) {
  // nginx answers 400 to a client certificate that is missing or not valid, and
  // to plain HTTP on a port for TLS.
  for (const auto* title : {"<title>400 The SSL certificate error",
                            "<title>400 No required SSL certificate",
                            "<title>400 The plain HTTP request"})
    if (status == 400 && body.find(title) != std::string_view::npos)
      return outcome::kind::misconfigured;
  for (const long fault_of_record : {400, 413, 414, 422, 431})
    if (status == fault_of_record)
      return outcome::kind::rejected;
  // 409 answers an Idempotency-Key whose first request is still in progress.
  return status == 408 || status == 409 || status == 429 || status >= 500
           ? outcome::kind::unavailable
           : outcome::kind::misconfigured;
}

outcome::kind kind_of_error(CURLcode error) {
  return error == CURLE_PEER_FAILED_VERIFICATION
             || error == CURLE_SSL_CERTPROBLEM
             || error == CURLE_SSL_CACERT_BADFILE
           ? outcome::kind::misconfigured
           : outcome::kind::unavailable;
}

} // namespace

http_options http_options_of(const boost::json::object& checked, url base) {
  auto tls = tls_options_of(checked, base.https);
  return {std::move(base), std::move(tls),
          duration_of(checked, "connect_timeout"),
          duration_of(checked, "request_timeout")};
}

void http_response::demand_success() const {
  if (status / 100 == 2)
    return;
  const auto code = "HTTP " + std::to_string(status);
  if (status / 100 == 3)
    throw misconfigured(code + ": redirects are not followed");
  throw failure{kind_of_status(status, body), code + ": " + body, code};
}

struct http_client::handles {
  std::string peer;   ///< for messages
  std::string origin; ///< what stands before the target in a URL
  curl_list connect_to;
  std::size_t response_max = 0;
  bool is_signed = false;
  char error[CURL_ERROR_SIZE] = {};
  // Only a transfer in a multi handle can be given up at any time.
  std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)> multi{curl_multi_init(),
                                                      curl_multi_cleanup};
  std::unique_ptr<CURL, void (*)(CURL*)> easy{curl_easy_init(),
                                              curl_easy_cleanup};

  template <class Value>
  void set(CURLoption option, Value value) {
    if (const auto code = curl_easy_setopt(easy.get(), option, value))
      throw unavailable(std::string{"libcurl: "} + curl_easy_strerror(code));
  }

  void set_server(endpoint server, const tls_options& tls) {
    peer = server.text();
    if (!tls.server_name.empty()) { // libcurl verifies the name in the URL
      connect_to.add("::" + peer);
      set(CURLOPT_CONNECT_TO, connect_to.get());
      server.host = tls.server_name;
    }
    origin = (tls.enable ? "https://" : "http://") + server.text();
  }

  void set_tls(const tls_options& tls) {
    set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
    set(CURLOPT_SSL_VERIFYPEER, tls.verify ? 1L : 0L);
    set(CURLOPT_SSL_VERIFYHOST, tls.verify ? 2L : 0L);
    if (!tls.cacertfile.empty()) {
      set(CURLOPT_CAINFO, tls.cacertfile.c_str());
      set(CURLOPT_CAPATH, nullptr);
    } else if (const auto* file = std::getenv("SSL_CERT_FILE")) {
      set(CURLOPT_CAINFO, file); // libcurl knows only its distribution's path.
    }
    if (!tls.certfile.empty()) {
      set(CURLOPT_SSLCERT, tls.certfile.c_str());
      set(CURLOPT_SSLKEY, tls.keyfile.c_str());
    }
  }

  CURLcode perform(const std::stop_token& stop) {
    error[0] = '\0';
    curl_multi_add_handle(multi.get(), easy.get());
    int count = 0;
    while (!stop.stop_requested()
           && curl_multi_perform(multi.get(), &count) == CURLM_OK && count > 0)
      curl_multi_poll(multi.get(), nullptr, 0, 100, nullptr);
    const auto* done = curl_multi_info_read(multi.get(), &count);
    const auto code =
      done != nullptr ? done->data.result : CURLE_ABORTED_BY_CALLBACK;
    curl_multi_remove_handle(multi.get(), easy.get());
    return code;
  }
};

http_client::http_client(const http_options& options) {
  static const auto started = curl_global_init(CURL_GLOBAL_DEFAULT);
  curl_ = std::make_unique<handles>();
  if (started != CURLE_OK || !curl_->multi || !curl_->easy)
    throw unavailable("libcurl cannot start");
  curl_->response_max = options.response_max;
  curl_->set_server(options.base.server, options.tls);
  curl_->set_tls(options.tls);
  curl_->set(CURLOPT_PROTOCOLS_STR, "http,https");
  curl_->set(CURLOPT_PROXY, "");
  curl_->set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_->set(CURLOPT_USERAGENT, "Troupe/" TROUPE_VERSION);
  curl_->set(CURLOPT_NOSIGNAL, 1L);
  curl_->set(CURLOPT_QUICK_EXIT, 1L); // does not wait for a silent resolver
  curl_->set(CURLOPT_TCP_KEEPALIVE, 1L);
  curl_->set(CURLOPT_CONNECTTIMEOUT_MS, long{options.connect_timeout.count()});
  curl_->set(CURLOPT_TIMEOUT_MS, long{options.request_timeout.count()});
  curl_->set(CURLOPT_ERRORBUFFER, curl_->error);
  curl_->set(CURLOPT_WRITEFUNCTION, keep_beginning);
  if (!options.username.empty()) {
    curl_->set(CURLOPT_USERNAME, options.username.c_str());
    curl_->set(CURLOPT_PASSWORD, options.password.c_str());
  }
  curl_->is_signed = !options.aws_region.empty();
  if (curl_->is_signed)
    curl_->set(CURLOPT_AWS_SIGV4,
               ("aws:amz:" + options.aws_region + ":s3").c_str());
  if (options.stall_timeout.count() != 0) {
    curl_->set(CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_->set(CURLOPT_LOW_SPEED_TIME, long{options.stall_timeout.count()});
  }
}

http_client::~http_client() = default;

http_response http_client::ask(const http_request& request,
                               const std::stop_token& stop) {
  http_response response;
  response_writer writer{response, curl_->response_max};
  const auto headers = header_list(request.headers, curl_->is_signed);
  curl_->set(CURLOPT_URL, (curl_->origin + request.target).c_str());
  curl_->set(CURLOPT_HTTPHEADER, headers.get());
  curl_->set(CURLOPT_POSTFIELDSIZE_LARGE, curl_off_t{std::ssize(request.body)});
  curl_->set(CURLOPT_POSTFIELDS, request.body.data());
  if (request.method == "GET")
    curl_->set(CURLOPT_HTTPGET, 1L);
  curl_->set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_->set(CURLOPT_WRITEDATA, &writer);
  const auto code = curl_->perform(stop);
  curl_easy_getinfo(curl_->easy.get(), CURLINFO_RESPONSE_CODE,
                    &response.status);
  // A server may refuse a large body and close while it is still being sent.
  if (code != CURLE_OK && (response.status != 413 || stop.stop_requested()))
    throw failure{
      kind_of_error(code),
      curl_->peer + ": "
        + (curl_->error[0] != '\0' ? curl_->error : curl_easy_strerror(code))};
  char* type = nullptr;
  curl_easy_getinfo(curl_->easy.get(), CURLINFO_CONTENT_TYPE, &type);
  response.content_type = type != nullptr ? type : "";
  char* redirect = nullptr;
  curl_easy_getinfo(curl_->easy.get(), CURLINFO_REDIRECT_URL, &redirect);
  response.redirect = redirect != nullptr ? redirect : "";
  curl_header* etag = nullptr;
  if (curl_easy_header(curl_->easy.get(), "ETag", 0, CURLH_HEADER, -1, &etag)
      == CURLHE_OK)
    response.etag = etag->value;
  return response;
}

} // namespace troupe::net::drivers
