// Base64 with padding (RFC 4648, 4). Both throw `evaluation_failure`.
#pragma once

#include <string>
#include <string_view>

namespace troupe::rules::sql {

std::string to_base64(std::string_view bytes);
std::string from_base64(std::string_view text);

} // namespace troupe::rules::sql
