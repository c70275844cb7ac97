#include "rules/sinks/dead_letters/poison_writer.hpp"

#include "actors/clients/groups/poison_watch.hpp"
#include "actors/shards/reactor.hpp"
#include "rules/sinks/dead_letters/dead_letter_store.hpp"

namespace troupe::rules::sinks {

namespace {

constexpr std::chrono::seconds suspect_expiry_interval{10};

dead_letter letter_of_poison(const actors::poison_message& x) {
  const bool is_own = x.share_name.empty();
  return {.kind = is_own ? dead_letter_kind::session : dead_letter_kind::group,
          .name = is_own ? x.client_id : x.share_name,
          .reason = x.is_withheld
                      ? std::string{actors::withheld_reason}
                      : (x.is_by_topic ? "an earlier message on this topic"
                                       : "the message")
                          + (" kept ending the connections of "
                             + (is_own ? "the client " + x.client_id
                                       : "the group's members")),
          .message = x.message,
          .filter = x.filter};
}

} // namespace

poison_writer::poison_writer(actors::shared_state& node,
                             dead_letter_store& store)
  : node_(node),
    store_(store) {
  // The table waits for messages, so the task needs no pause.
  task_.start({.name = "poison",
               .on_error = [this](const std::string& what) { warn(what); },
               .error_pause = base::background_task::at_once},
              [this] {
                update_alarms();
                store_letters();
                return base::background_task::at_once;
              });
}

void poison_writer::configure(bool enabled) {
  node_.suspects->set_enabled(enabled);
}

void poison_writer::warn(const std::string& why) {
  node_.log({.level = actors::log_level::warning,
             .cause = "delivery.suspect",
             .text = "cannot set a message aside: " + why});
}

void poison_writer::update_alarms() {
  const auto& world = node_.options.world;
  auto over = std::exchange(alarms_, {});
  for (const auto& x : node_.suspects->failing().report(world.now())) {
    const auto name = "receiver_failing:" + x.name;
    auto text =
      "the connections of " + x.name
      + " keep ending without an acknowledgement, last over a message on "
      + x.topic
      + ". Its messages wait, and none is lost. Check the receiver's log, "
        "and the services that it needs";
    std::vector<std::pair<std::string, std::string>> details{
      {"receiver", x.name}, {"topic", x.topic}};
    if (x.message) {
      const auto handle = actors::handle_of(*x.message);
      text += ". If that message is the cause, `troupe ctl dead-letters add "
              + handle + "` makes it a dead letter";
      details.emplace_back("message_id", handle);
    }
    node_.alarms.raise(name, std::move(text), std::move(details),
                       world.wall_ms());
    over.erase(name);
    alarms_.insert(name);
  }
  for (const auto& name : over)
    node_.alarms.clear(name, world.wall_ms());
}

void poison_writer::store_letters() {
  auto& table = *node_.suspects;
  if (const auto now = node_.options.world.now(); now >= expires_at_) {
    table.expire(now);
    expires_at_ = now + suspect_expiry_interval;
  }
  for (auto& x : table.take_letters(task_.stop_token()))
    waiting_.push_back(std::move(x));
  if (waiting_.empty())
    return;
  std::vector<dead_letter> letters;
  letters.reserve(waiting_.size());
  for (const auto& x : waiting_)
    letters.push_back(letter_of_poison(x));
  const auto stored = store_.add(letters, task_.stop_token());
  if (!stored)
    warn(stored.error().message);
  // A message that has probably expired must not stop its receiver for good.
  const bool lacks_room = !stored
                          && (stored.error().kind == base::error_kind::exhausted
                              || node_.disk_full.load());
  for (auto& x : std::exchange(waiting_, {})) {
    auto& on = *node_.reactors[x.who.reactor];
    if (!stored && !(x.is_withheld && lacks_room)) {
      waiting_.push_back(std::move(x));
    } else if (!x.is_withheld) {
      table.note_stored(x.id);
      on.post([&on, who = x.who] { on.poison().resume(who); });
    } else if (x.who) {
      on.post([&on, who = x.who] { on.poison().note_letters_stored(who); });
    }
  }
}

} // namespace troupe::rules::sinks
