#include "actors/clients/housekeeper.hpp"

#include "actors/clients/connection.hpp"
#include "actors/clients/session.hpp"

namespace troupe::actors {

void housekeeper::start() {
  on_.wheel().arm(*this, on_.now() + std::chrono::seconds{1});
}

void housekeeper::on_timer() {
  for (const auto who : std::exchange(to_checkpoint_, {}))
    if (auto* x = on_.clients().session_of(who))
      on_.clients().guarded(who, [&] { x->checkpoint(); });
  std::erase_if(to_release_, [&](client_ref who) {
    auto* x = on_.clients().connection_of(who);
    return x == nullptr || x->release_buffers();
  });
  if (to_release_.empty() && to_release_.capacity() > 1'024)
    to_release_.shrink_to_fit();
  on_.give_memory_back();
  start();
}

} // namespace troupe::actors
