#pragma once
// The body type with which Beast parses requests.

#include <boost/beast/http/string_body.hpp>

#include <algorithm>
#include <cstdint>
#include <string>

namespace troupe::admin {

/// Like Beast's string body, which reserves the whole Content-Length at once.
/// This one reserves little, because a streamed body may have any length.
struct http_body {
  using value_type = std::string;
  using string_reader = boost::beast::http::string_body::reader;

  struct reader : string_reader {
    template <bool IsRequest, class Fields>
    reader(boost::beast::http::header<IsRequest, Fields>& header,
           value_type& body)
      : string_reader(header, body) {}

    // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): for Beast
    void init(const boost::optional<std::uint64_t>& length,
              boost::system::error_code& error) {
      constexpr std::uint64_t reserved_max = std::uint64_t{1} << 20;
      string_reader::init(std::min(length.value_or(0), reserved_max), error);
    }
  };
};

} // namespace troupe::admin
