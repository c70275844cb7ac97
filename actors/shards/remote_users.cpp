#include "actors/shards/remote_users.hpp"

#include "actors/routing/shard_queries.hpp"
#include "actors/shards/reactor.hpp"
#include "shard/sink_names.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void remote_users::complete(std::vector<shard::clean_finds::pin>& pins) {
  std::map<std::string, std::string> used;
  std::map<std::uint16_t, std::vector<std::string>> wanted;
  for (auto& pin : pins) {
    const auto index = reactor_.shard_of(pin.client_id);
    if (pin.client_id.empty() || shard::is_sink_holder(pin.client_id)
        || reactor_.shared().locations.is_local(index))
      continue;
    if (const auto known = known_->by_client.find(pin.client_id);
        known != known_->by_client.end()) {
      pin.user = known->second;
      used.insert(*known);
    }
    wanted[index].push_back(pin.client_id);
  }
  known_->by_client = std::move(used);
  if (known_->open_queries == 0)
    for (auto& entry : wanted)
      ask(entry.first, std::move(entry.second));
}

void remote_users::ask(std::uint16_t shard,
                       std::vector<std::string> client_ids) {
  ++known_->open_queries;
  users_query query{client_ids};
  auto take = [known = known_,
               ids = std::move(client_ids)](const shard_answer_ptr& answer) {
    --known->open_queries;
    if (const auto* users = std::get_if<session_users>(answer.get()))
      for (std::size_t i = 0; i < std::min(ids.size(), users->names.size());
           ++i)
        known->by_client[ids[i]] = users->names[i];
  };
  ask_shard(reactor_.shared(), shard, std::move(query), {},
            [&on = reactor_, take](const shard_answer_ptr& answer) {
              on.post([take, answer] { take(answer); });
            });
}

} // namespace troupe::actors
