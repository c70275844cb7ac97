#include "net/drivers/failure.hpp"

#include "net/drivers/settings.hpp"
#include "protocol/safe_text.hpp"

namespace troupe::net::drivers {
namespace {

std::string fit_to_show(std::string reason,
                        std::span<const std::string> secrets) {
  for (const auto& secret : secrets) {
    if (secret.empty())
      continue;
    for (auto at = reason.find(secret); at != std::string::npos;
         at = reason.find(secret, at + hidden.size()))
      reason.replace(at, secret.size(), hidden);
  }
  reason.erase(reason.find_last_not_of(" :\r\n") + 1);
  return protocol::printable(protocol::shortened(reason, 500));
}

} // namespace

outcome attempt(const std::function<void()>& work,
                std::span<const std::string> secrets) {
  try {
    work();
    return {};
  } catch (const failure& failed) {
    return {failed.kind, fit_to_show(failed.what(), secrets)};
  } catch (const std::exception& failed) {
    return {outcome::kind::unavailable, fit_to_show(failed.what(), secrets)};
  }
}

std::string cited(std::string_view text) {
  return "'" + protocol::printable(protocol::shortened(text, 80)) + "'";
}

} // namespace troupe::net::drivers
