#pragma once
// The output of `troupe ctl certificates`.

#include <boost/json/value.hpp>

#include <string>

namespace troupe::admin {

std::string print_certificates(const boost::json::value& answer);

} // namespace troupe::admin
