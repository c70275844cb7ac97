#include "actors/clients/delivery/client_table.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/clients/session/subscription_order.hpp"

#include <caf/send.hpp>

namespace troupe::actors {

client_ref client_table::enter(connection& who,
                               actor_of<connection_interface> handle) {
  auto made = whose_;
  if (first_free_ == no_slot) {
    made.slot = static_cast<std::uint32_t>(slots_.size());
    slots_.emplace_back();
  } else {
    made.slot = first_free_;
    first_free_ = slots_[made.slot].next_free;
  }
  auto& x = slots_[made.slot];
  x.connection_actor = &who;
  x.connection_handle = std::move(handle);
  made.generation = x.generation;
  return made;
}

void client_table::set_session(client_ref who, session* actor,
                               actor_of<session_interface> handle) {
  slots_[who.slot].session_actor = actor;
  slots_[who.slot].session_handle = std::move(handle);
}

void client_table::leave(client_ref who) {
  auto& x = slots_[who.slot];
  if (x.generation != who.generation)
    return;
  x.connection_actor = nullptr;
  x.session_actor = nullptr;
  x.connection_handle = nullptr;
  x.session_handle = nullptr;
  x.generation = x.generation == 0xFFFF
                   ? std::uint16_t{1}
                   : static_cast<std::uint16_t>(x.generation + 1);
  x.next_free = first_free_;
  first_free_ = who.slot;
}

void client_table::send(client_ref who, const connection_mail& mail) {
  if (connection_of(who) == nullptr)
    return;
  const auto& handle = slots_[who.slot].connection_handle;
  std::visit([&handle](const auto& x) { caf::anon_send(handle, x); }, mail);
  with_mail_.push_back(who);
}

void client_table::send_to_all(const connection_mail& mail) {
  for_each_connection([&](const connection& x) { send(x.self(), mail); });
}

void client_table::handle_mail() {
  while (!with_mail_.empty())
    for (const auto who : std::exchange(with_mail_, {}))
      if (auto* x = connection_of(who))
        x->handle_mail();
}

void client_table::fail(client_ref who, std::string_view what) {
  const auto* failed = session_of(who);
  reactor_.log(
    {.level = log_level::error,
     .cause = "actor.crash",
     .text =
       "an exception closed the client's connection: " + std::string{what},
     .client = failed == nullptr ? std::string_view{} : failed->client_id()});
  send(who,
       kick{protocol::reason_code::unspecified_error, false, "internal error"});
}

} // namespace troupe::actors
