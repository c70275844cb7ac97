#include "actors/shards/session_claims.hpp"

#include <utility>

namespace troupe::actors {

bool session_claims::intercept(shard::command& x) {
  if (auto* claim = std::get_if<shard::claim_command>(&x)) {
    proposer_.convert_arrival(*claim);
    registry_.claim(std::move(*claim), replica_.time());
    return true;
  }
  const auto* release = std::get_if<shard::release_command>(&x);
  if (release == nullptr)
    return false;
  if (!registry_.release(release->client_id, release->who))
    return true;
  if (release->epoch != 0)
    return false;
  registry_.released(release->client_id);
  return true;
}

void session_claims::admit(shard::claim_command&& x) {
  const auto kept = replica_.state().keeps_session(x.client_id);
  if (!kept) {
    awaiting_rows_.push_back(std::move(x));
  } else if (!*kept
             && (x.tenant_is_full
                 || (x.expiry_interval != 0
                     && reactor_.shared().disk_full.load(
                       std::memory_order_relaxed)))) {
    no_room_for(x.who, x.client_id);
  } else if (*kept || x.expiry_interval != 0 || x.will != nullptr) {
    proposer_.add(std::move(x));
  } else { // nothing of it outlives its connection
    granted(x.who, x.client_id, {});
  }
}

void session_claims::read_rows() {
  if (awaiting_rows_.empty() || std::exchange(is_reading_, true))
    return;
  std::vector<std::string> client_ids;
  client_ids.reserve(awaiting_rows_.size());
  for (const auto& x : awaiting_rows_)
    client_ids.push_back(x.client_id);
  replica_.read(replica_.state().want_sessions(row_token::claims, client_ids));
}

void session_claims::rows_arrived() {
  is_reading_ = false;
  for (auto& x : std::exchange(awaiting_rows_, {}))
    admit(std::move(x));
  read_rows();
}

// ---- answers ---------------------------------------------------------------

void session_claims::granted(client_ref who, const std::string& client_id,
                             const shard::claim_granted& what) {
  if (replica_.is_replaying())
    return;
  reactor_.router().to_client(
    who, std::make_shared<const shard::claim_granted>(what));
  registry_.granted(client_id, replica_.time());
}

void session_claims::not_granted(client_ref who, const std::string& client_id) {
  if (replica_.is_replaying())
    return;
  refuse(who);
  registry_.refused(client_id);
}

void session_claims::no_room_for(client_ref who, const std::string& client_id) {
  if (replica_.is_replaying())
    return;
  reactor_.router().to_client(who, claim_refused{});
  registry_.refused(client_id);
}

void session_claims::refuse(client_ref who) {
  reactor_.router().to_client(who, claim_refused{true});
}

void session_claims::released(const std::string& client_id) {
  if (!replica_.is_replaying())
    registry_.released(client_id);
}

void session_claims::superseded(client_ref who) {
  reactor_.router().to_client(who, claim_superseded{});
}

void session_claims::evict(client_ref owner, bool discard) {
  reactor_.router().to_client(owner, eviction{discard});
}

} // namespace troupe::actors
