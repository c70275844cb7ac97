#include "rules/sinks/dead_letters/poison_writer.hpp"

#include "actors/clients/poison_watch.hpp"
#include "actors/routing/reactor.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"

namespace troupe::rules::sinks {

namespace {

constexpr std::chrono::seconds suspect_expiry_interval{10};

dead_letter letter_of_poison(const actors::poison_message& x) {
  const bool is_own = x.share_name.empty();
  return {
    .kind = is_own ? dead_letter_kind::session : dead_letter_kind::group,
    .name = is_own ? x.client_id : x.share_name,
    .reason =
      (x.is_by_topic ? "an earlier message on this topic" : "the message")
      + (" kept ending the connections of "
         + (is_own ? "the client " + x.client_id : "the group's members")),
    .message = x.message,
    .filter = x.filter};
}

} // namespace

poison_writer::poison_writer(actors::shared_state& node,
                             dead_letter_store& store)
  : node_(node),
    store_(store),
    thread_([this](const std::stop_token& token) { run(token); }) {}

void poison_writer::set_enabled(bool enabled) {
  node_.suspects->set_enabled(enabled);
}

void poison_writer::stop() {
  if (thread_.request_stop())
    thread_.join();
}

void poison_writer::run(const std::stop_token& stop) {
  ::pthread_setname_np(::pthread_self(), "poison");
  auto& table = *node_.suspects;
  const auto warn = [this](const std::string& why) {
    node_.log({.level = actors::log_level::warning,
               .cause = "delivery.suspect",
               .text = "cannot set a message aside: " + why});
  };
  std::vector<actors::poison_message> waiting;
  for (protocol::time_point expires_at{}; !stop.stop_requested();)
    try {
      if (const auto now = node_.options.world.now(); now >= expires_at) {
        table.expire(now);
        expires_at = now + suspect_expiry_interval;
      }
      for (auto& x : table.take_letters(stop))
        waiting.push_back(std::move(x));
      if (waiting.empty())
        continue;
      std::vector<dead_letter> letters;
      letters.reserve(waiting.size());
      for (const auto& x : waiting)
        letters.push_back(letter_of_poison(x));
      if (const auto stored = store_.add(letters, stop); !stored) {
        warn(stored.error().message);
        continue;
      }
      for (const auto& x : std::exchange(waiting, {})) {
        table.note_stored(x.id);
        auto& on = *node_.reactors[x.who.reactor];
        on.post([&on, who = x.who] { on.poison().resume(who); });
      }
    } catch (const std::exception& e) { // out of memory
      warn(e.what());
    }
}

} // namespace troupe::rules::sinks
