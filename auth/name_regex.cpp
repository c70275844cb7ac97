#include "auth/name_regex.hpp"

#include <re2/re2.h>

namespace troupe::auth {

base::result<name_regex> name_regex::compile(std::string_view expression) {
  if (expression.size() > size_max)
    return base::error{base::error_kind::invalid,
                       "is longer than " + std::to_string(size_max) + " bytes"};
  re2::RE2::Options options;
  options.set_encoding(re2::RE2::Options::EncodingLatin1);
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(1 << 20);
  auto compiled = std::make_shared<const re2::RE2>(
    re2::StringPiece{expression.data(), expression.size()}, options);
  if (!compiled->ok())
    return base::error{base::error_kind::invalid,
                       "is not a regular expression in RE2's syntax: "
                         + compiled->error()};
  return name_regex{std::move(compiled)};
}

bool name_regex::is_found_in(std::string_view name) const {
  return re2::RE2::PartialMatch({name.data(), name.size()}, *compiled_);
}

} // namespace troupe::auth
