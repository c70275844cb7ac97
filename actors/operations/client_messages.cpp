#include "actors/operations/client_messages.hpp"

#include "actors/clients/session/session.hpp"
#include "actors/operations/one_client.hpp"

namespace troupe::actors {

std::optional<std::vector<open_message>>
messages_of(node& of, const std::string& client_id, open_messages which,
            std::size_t skip, std::size_t most, const std::string& tenant) {
  std::vector<open_message> found;
  std::size_t at = 0;
  const auto add = [&](const protocol::outbound& x, std::uint16_t id) {
    if (at++ >= skip && found.size() < most && x.message)
      found.push_back({x.message.kept(), x.qos, id});
  };
  const bool there =
    with_client(of, client_id, tenant, [&](connection&, session& its) {
      // They are gone through only where they may be changed, which is not done
      // here.
      auto& rules = const_cast<protocol::client_session&>(its.rules());
      if (which == open_messages::queued)
        rules.for_each_queued([&](const protocol::outbound& x) { add(x, 0); });
      else
        rules.for_each_in_flight(
          [&](const protocol::client_session::in_flight& x) {
            add(x.what, x.packet_identifier);
          });
    });
  return there ? std::optional{std::move(found)} : std::nullopt;
}

} // namespace troupe::actors
