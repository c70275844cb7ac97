#include "net/drivers/s3_client.hpp"

#include "base/secrets.hpp"
#include "net/drivers/failure.hpp"

#include <boost/property_tree/ptree.hpp>
#include <boost/property_tree/xml_parser.hpp>

#include <algorithm>
#include <chrono>
#include <sstream>
#include <string_view>
#include <thread>
#include <utility>

namespace troupe::net::drivers {
namespace {

using xml_element = boost::property_tree::ptree;

constexpr long range_not_satisfiable = 416;
constexpr long not_implemented = 501;
constexpr int s3_pages_max = 100;

/// The XML parser recurses, so a deep document would overflow its stack.
bool is_shallow_xml(std::string_view text) {
  constexpr int depth_max = 32;
  int depth = 0;
  for (auto at = text.find('<'); at != std::string_view::npos;
       at = text.find('<', at + 1)) {
    const auto tag = text.substr(at, text.find_first_of("<>", at + 1) - at);
    if (tag.starts_with("</"))
      depth = std::max(0, depth - 1);
    else if (!tag.ends_with('/') && ++depth > depth_max)
      return false;
  }
  return true;
}

/// Returns the root element, if the text is XML and the root has that name.
std::optional<xml_element> xml_root(const std::string& text, const char* name) {
  if (!is_shallow_xml(text))
    return std::nullopt;
  try {
    std::istringstream in{text};
    xml_element document;
    boost::property_tree::read_xml(in, document);
    return document.get_child(name);
  } catch (const boost::property_tree::ptree_error&) {
    return std::nullopt;
  }
}

/// The text of a child element; empty if there is none.
std::string xml_text(const xml_element& parent, const char* name) {
  const auto child = parent.find(name);
  return child == parent.not_found() ? std::string{} : child->second.data();
}

std::string s3_advice(const s3_options& options, long status,
                      const std::string& code, const std::string& message) {
  // The first code is that of Alibaba's OSS, and the second of Tencent's COS.
  if (code == "SecondLevelDomainForbidden" || code == "PathStyleDomainForbidden"
      || message.find("virtual host") != std::string::npos
      || message.find("virtual-") != std::string::npos)
    return "; this storage needs the bucket in the host name, so "
           + options.virtual_host_advice;
  if (code == "FileImmutable" || message.find("WORM") != std::string::npos)
    return "; the bucket's retention policy protects this object";
  if (code == "RequestTimeTooSkewed")
    return "; set the clock of this machine";
  if (status == 401 || status == 403)
    return "; check access_key_id, secret_access_key and region, and the "
           "permissions of that key";
  if (code == "NoSuchBucket")
    return "; create the bucket, or correct its name";
  if (status / 100 == 3 || code == "AuthorizationHeaderMalformed")
    return "; check " + options.address_settings;
  return "";
}

/// @throws failure  `rejected` means that the object or upload does not exist.
void demand_s3_success(const s3_options& options, const http_request& request,
                       const http_response& response) {
  const auto status = response.status;
  const bool is_success = status / 100 == 2;
  if (status == range_not_satisfiable
      || (is_success && request.method != "POST"))
    return;
  // The completion of an upload can fail after its status 200 was sent.
  const auto error = xml_root(response.body, "Error");
  if (is_success && !error)
    return;
  const auto code = error ? xml_text(*error, "Code") : std::string{};
  const auto message = error ? xml_text(*error, "Message") : std::string{};
  auto reason = "HTTP " + std::to_string(status);
  if (error)
    reason += ' ' + code + " (" + message + ')';
  reason += s3_advice(options, status, code, message);
  if (code == "NoSuchKey" || code == "NoSuchUpload")
    throw rejected(reason);
  if (is_success || (status >= 500 && status != not_implemented)
      || status == 408 || status == 429 || code == "RequestTimeout"
      || code == "BadDigest")
    throw unavailable(reason);
  throw misconfigured(reason);
}

/// Lets the server refuse a body that was damaged on its way.
std::string s3_body_headers(const http_request& request) {
  auto lines = "x-amz-content-sha256: "
               + base::to_hex(base::view(base::sha256(request.body))) + '\n';
  if (request.method != "GET") // Otherwise libcurl declares a form.
    lines += "Content-Type: application/octet-stream\n";
  if (request.method == "PUT") // A bucket with Object Lock demands it.
    lines +=
      "Content-MD5: "
      + base::to_base64(base::digest_of(base::hmac_hash::md5, request.body),
                        base::base64::padded)
      + '\n';
  return lines;
}

std::string upload_parameter(const std::string& upload) {
  return "uploadId=" + percent_encoded(upload);
}

} // namespace

void check_s3_access(const s3_options& options, const std::stop_token& stop) {
  auto http = options.http;
  http.connect_timeout = http.request_timeout = std::chrono::seconds{10};
  http_request request{.method = "GET", .target = "/"};
  request.headers = s3_body_headers(request);
  const auto response = http_client{http}.ask(request, stop);
  const auto error = xml_root(response.body, "Error");
  const auto code = error ? xml_text(*error, "Code") : std::string{};
  // Storage differs in this request, so only these answers prove a fault.
  if (response.status >= 500
        ? response.status != not_implemented
        : code == "InvalidAccessKeyId" || code == "SignatureDoesNotMatch"
            || code == "RequestTimeTooSkewed")
    demand_s3_success(options, request, response);
}

s3_client::s3_client(s3_options options, std::string bucket,
                     std::stop_token stop)
  : options_(std::move(options)),
    bucket_(std::move(bucket)),
    stop_(std::move(stop)) {
  auto& http = options_.http;
  http.connect_timeout = std::chrono::seconds{10};
  // A part may take long on a slow link, so it is silence that ends a request.
  http.request_timeout = std::chrono::hours{1};
  http.stall_timeout = std::chrono::seconds{60};
  http.response_max = get_max;
  http.secrets = {http.password};
  if (!options_.path_style)
    http.base.server.host = bucket_ + '.' + http.base.server.host;
}

std::string s3_client::address_of(const std::string& key) const {
  return "s3://" + bucket_ + (key.empty() ? "" : "/") + key;
}

base::error s3_client::malformed_response(const std::string& key) const {
  return {base::error_kind::unavailable,
          address_of(key) + ": " + options_.http.base.server.text()
            + " does not answer like S3-compatible storage; check "
            + options_.address_settings
            + ", and any gateway before the storage"};
}

base::result<http_response> s3_client::ask(const std::string& key,
                                           const std::string& query,
                                           http_request request) {
  request.target = options_.path_style ? '/' + bucket_ : std::string{};
  if (!key.empty() || !options_.path_style)
    request.target += '/' + percent_encoded(key, "/");
  if (!query.empty())
    request.target += '?' + query;
  request.headers += s3_body_headers(request);
  refusal_.clear();
  // A wrong address is reported quickly, but a transfer outlasts short outages.
  const int attempts_max = has_succeeded_ ? 5 : 2;
  std::chrono::milliseconds pause{250};
  for (int attempts = 1;; ++attempts, pause *= 4) {
    http_response response;
    const auto sent = attempt(
      [&] {
        if (!http_)
          http_.emplace(options_.http);
        response = http_->ask(request, stop_);
        demand_s3_success(options_, request, response);
      },
      options_.http.secrets);
    if (sent.what == outcome::kind::done) {
      has_succeeded_ = true;
      return response;
    }
    http_.reset();
    if (const auto error = xml_root(response.body, "Error");
        error && sent.what != outcome::kind::unavailable)
      refusal_ = xml_text(*error, "Code");
    const auto subject = request.method + ' ' + address_of(key);
    if (stop_.stop_requested())
      return base::error{base::error_kind::unavailable,
                         subject + " was cancelled"};
    if (sent.what != outcome::kind::unavailable || attempts == attempts_max)
      return base::error{sent.what == outcome::kind::rejected
                           ? base::error_kind::not_found
                           : base::error_kind::unavailable,
                         subject + " failed: " + sent.reason};
    for (const patience limit{pause, stop_}; !limit.over();)
      std::this_thread::sleep_for(limit.slice());
  }
}

base::result<void> s3_client::put(const std::string& key, std::string body) {
  const auto response = ask(key, "",
                            {.method = "PUT",
                             .headers = options_.object_headers,
                             .body = std::move(body)});
  if (!response)
    return response.error();
  if (response->etag.empty() && !response->body.empty()) // A gateway's page.
    return malformed_response(key);
  return {};
}

base::result<std::string>
s3_client::get(const std::string& key, std::uint64_t offset, std::size_t size) {
  const auto range = "Range: bytes=" + std::to_string(offset) + '-'
                     + std::to_string(offset + size - 1) + '\n';
  auto response = ask(key, "", {.method = "GET", .headers = range});
  if (!response)
    return response.error();
  if (response->status == range_not_satisfiable)
    return std::string{};
  return std::move(response->body);
}

base::result<void> s3_client::remove(const std::string& key) {
  const auto response = ask(key, "", {.method = "DELETE"});
  if (!response && response.error().kind != base::error_kind::not_found)
    return response.error();
  return {};
}

base::result<std::vector<std::string>>
s3_client::list(const std::string& prefix) {
  const auto query = "prefix=" + percent_encoded(prefix);
  std::vector<std::string> keys;
  std::string paging = pages_by_marker_ ? "" : "list-type=2&";
  for (int pages = 0; pages < s3_pages_max; ++pages) {
    const auto response = ask("", paging + query, {.method = "GET"});
    if (pages == 0
        && (refusal_ == "NotImplemented" || refusal_ == "InvalidArgument")
        && !std::exchange(pages_by_marker_, true)) {
      paging.clear();
      continue;
    }
    if (!response)
      return response.error();
    const auto page = xml_root(response->body, "ListBucketResult");
    if (!page)
      return malformed_response(prefix);
    for (const auto& child : *page)
      if (auto key = xml_text(child.second, "Key");
          child.first == "Contents" && key.starts_with(prefix))
        keys.push_back(std::move(key));
    if (xml_text(*page, "IsTruncated") != "true")
      return keys;
    // Other servers ignore `list-type`, and need not name the next marker.
    const auto token = xml_text(*page, "NextContinuationToken");
    auto marker = xml_text(*page, "NextMarker");
    if (marker.empty() && !keys.empty())
      marker = keys.back();
    const auto next =
      token.empty()
        ? "marker=" + percent_encoded(marker) + '&'
        : "continuation-token=" + percent_encoded(token) + "&list-type=2&";
    if (std::exchange(paging, next) == next)
      return malformed_response(prefix);
  }
  return base::error{base::error_kind::unavailable,
                     address_of(prefix) + " has too many objects to be listed"};
}

base::result<bool> s3_client::exists(const std::string& key) {
  return list(key).transform(
    [&](const auto& keys) { return std::ranges::contains(keys, key); });
}

base::result<std::string> s3_client::begin_upload(const std::string& key) {
  const auto response = ask(
    key, "uploads=", {.method = "POST", .headers = options_.object_headers});
  if (!response)
    return response.error();
  const auto root = xml_root(response->body, "InitiateMultipartUploadResult");
  auto upload = root ? xml_text(*root, "UploadId") : std::string{};
  if (upload.empty())
    return malformed_response(key);
  return upload;
}

base::result<std::string> s3_client::put_part(const std::string& key,
                                              const std::string& upload,
                                              std::size_t number,
                                              std::string body) {
  const auto query =
    "partNumber=" + std::to_string(number) + '&' + upload_parameter(upload);
  const auto response =
    ask(key, query, {.method = "PUT", .body = std::move(body)});
  if (!response)
    return response.error();
  if (response->etag.empty())
    return malformed_response(key);
  return response->etag;
}

base::result<void>
s3_client::finish_upload(const std::string& key, const std::string& upload,
                         const std::vector<std::string>& etags) {
  std::string body = "<CompleteMultipartUpload>";
  for (std::size_t i = 0; i < etags.size(); ++i)
    body += "<Part><PartNumber>" + std::to_string(i + 1) + "</PartNumber><ETag>"
            + etags[i] + "</ETag></Part>";
  body += "</CompleteMultipartUpload>";
  const auto response = ask(key, upload_parameter(upload),
                            {.method = "POST", .body = std::move(body)});
  if (!response)
    return response.error();
  if (!xml_root(response->body, "CompleteMultipartUploadResult"))
    return malformed_response(key);
  return {};
}

base::result<void> s3_client::abort_upload(const std::string& key,
                                           const std::string& upload) {
  const auto response =
    ask(key, upload_parameter(upload), {.method = "DELETE"});
  if (!response && response.error().kind != base::error_kind::not_found)
    return response.error();
  return {};
}

base::result<void> s3_client::abort_uploads(const std::string& prefix) {
  // Aborted uploads leave the list, so the first page is read again.
  for (int pages = 0; pages < s3_pages_max; ++pages) {
    const auto response = ask(
      "", "prefix=" + percent_encoded(prefix) + "&uploads=", {.method = "GET"});
    if (!response && response.error().kind == base::error_kind::not_found)
      return {};
    if (!response)
      return response.error();
    const auto root = xml_root(response->body, "ListMultipartUploadsResult");
    if (!root)
      return malformed_response(prefix);
    for (const auto& child : *root) {
      const auto key = xml_text(child.second, "Key");
      if (child.first != "Upload" || !key.starts_with(prefix))
        continue;
      if (auto aborted = abort_upload(key, xml_text(child.second, "UploadId"));
          !aborted)
        return aborted;
    }
    if (xml_text(*root, "IsTruncated") != "true")
      return {};
  }
  return base::error{base::error_kind::unavailable,
                     address_of(prefix) + " has too many unfinished uploads"};
}

} // namespace troupe::net::drivers
