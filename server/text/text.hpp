#pragma once
// Texts that strangers chose, under the names that this folder calls them by.

#include "protocol/safe_text.hpp"

namespace troupe::server {

using protocol::json_string;
using protocol::one_word;
using protocol::printable;
using protocol::printable_json;
using protocol::shortened;

} // namespace troupe::server
