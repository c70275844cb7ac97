#include "actors/clients/client_view.hpp"

#include "actors/clients/client_reactor.hpp"

namespace troupe::actors {

void client_view::log(log_level level, std::string_view cause,
                      std::string_view text, std::string_view topic) const {
  log_client(on, identity(), level, cause, text, topic);
}

void log_client(client_reactor& on, const auth::identity& who, log_level level,
                std::string_view cause, std::string_view text,
                std::string_view topic, const log_verdict& verdict) {
  const auto peer =
    who.peer->size() != 0 ? who.peer->to_string() : std::string{};
  on.log({.level = level,
          .cause = cause,
          .text = text,
          .client = who.client_id,
          .peer = peer,
          .user = who.shown_user_name(),
          .listener = who.listener,
          .topic = topic,
          .verdict = verdict});
}

} // namespace troupe::actors
