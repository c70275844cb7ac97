#include "tests/simulator/cluster/site_load.hpp"

#include <algorithm>
#include <utility>

namespace troupe::simulator {

namespace {

constexpr milliseconds round_interval{200};

bool serves_clients(const nodes& all, std::uint32_t node) {
  return all.runs(node) && all.listens(node) && !all.fence_of(node).is_outdated
         && !all.sites().is_standby(all.site_of(node));
}

} // namespace

std::optional<std::uint32_t> draw_serving_node(stage& on) {
  std::vector<std::uint32_t> found;
  for (std::uint32_t node = 0; node < on.cluster().size(); ++node)
    if (serves_clients(on.cluster(), node))
      found.push_back(node);
  if (found.empty())
    return std::nullopt;
  return found[on.one_of(static_cast<std::uint32_t>(found.size()))];
}

site_load::site_load(stage& on, std::string name, qos level)
  : on_(on),
    name_(std::move(name)),
    level_(level),
    writer_(add("writer", true)),
    sender_(add("sender", false)),
    collector_(add("collector", true)),
    archive_(add("archive", true, "/stored/+", level)) {
  add("reader", true, "/stored/+", level);
  add("listener", false, "/live/+");
  run(10s, [this] { return is_ready(); });
  if (!on_.sound())
    return;
  if (!is_ready()) {
    on_.violated("live", "the clients of " + name_ + " are not served");
    return;
  }
  archive_.disconnect(reason_code::normal_disconnection);
  std::erase_if(online_,
                [this](const participant& x) { return x.its == &archive_; });
}

client& site_load::add(const std::string& role, bool is_durable,
                       const std::string& filter, qos level) {
  auto& made =
    on_.add({.id = name_ + '-' + role, .expiry = is_durable ? 3'600U : 0U});
  online_.push_back({.its = &made,
                     .filter = filter.empty() ? filter : name_ + filter,
                     .level = level});
  return made;
}

void site_load::prepare(participant& x) {
  auto& its = *x.its;
  if (its.open() && !serves_clients(on_.cluster(), x.node))
    its.drop();
  if (!its.open()) {
    if (const auto node = draw_serving_node(on_)) {
      x.node = *node;
      on_.dial(its, x.node);
    }
  } else if (its.connected() && !x.filter.empty()
             && its.record().subscriptions.empty()) {
    its.subscribe(x.filter, x.level,
                  protocol::retain_handling::send_on_subscribe);
  }
}

bool site_load::is_ready() const {
  return std::all_of(online_.begin(), online_.end(), [](const participant& x) {
    return !x.its->awaits_answer() && x.its->under_way() == 0
           && (x.filter.empty() || !x.its->record().subscriptions.empty());
  });
}

void site_load::act() {
  rounds_.push_back({on_.cluster().elapsed(), on_.seen().now + 1});
  for (auto& x : online_)
    prepare(x);
  if (!is_ready())
    return;
  const auto level = std::to_string(on_.one_of(8));
  writer_.publish(name_ + "/stored/" + level, {.qos = level_});
  sender_.publish(name_ + "/stored/" + std::to_string(on_.one_of(8)),
                  {.qos = qos::exactly_once});
  sender_.publish(name_ + "/live/" + level, {});
  sender_.publish(name_ + "/kept/" + level, {.retain = true});
  collector_.subscribe(test::text(name_, "/extra/", filters_++, "/#"), level_,
                       protocol::retain_handling::do_not_send);
  writer_.publish(test::text(name_, "/extra/", on_.one_of(filters_), "/x"), {});
}

milliseconds site_load::run(milliseconds time,
                            const std::function<bool()>& until) {
  const auto& all = on_.cluster();
  const auto end = all.elapsed() + time;
  const auto is_over = [&] { return until && until(); };
  milliseconds longest{0};
  auto asked_at = all.elapsed();
  bool is_waiting = false;
  while (all.elapsed() < end && on_.sound() && !is_over()) {
    if (!std::exchange(is_waiting, true))
      asked_at = all.elapsed();
    act();
    on_.wait(std::min(round_interval, end - all.elapsed()), [&] {
      if (is_waiting)
        longest = std::max(longest, all.elapsed() - asked_at);
      is_waiting = is_waiting && !is_ready();
      return is_over();
    });
  }
  return longest;
}

void site_load::lose_since(milliseconds recovery_point) {
  moment first_lost = 0;
  for (const auto& x : rounds_)
    if (x.time < recovery_point)
      first_lost = x.next;
  for (const auto& x : on_.seen().publications)
    if (x.accepted != not_yet && matches(name_ + "/stored/+", x.topic))
      (x.accepted < first_lost ? owed_ : late_).push_back(x.index);
  on_.note(test::text("the recovery point is ", recovery_point.count(),
                      " ms, or moment ", first_lost));
  on_.lose_since(first_lost);
}

void site_load::check_kept() {
  online_.push_back({.its = &archive_});
  run(10s, [this] { return is_ready(); });
  on_.advance(1s);
  if (!on_.sound())
    return;
  if (!archive_.connected())
    return on_.violated("live", "the promoted site does not serve the archive");
  const auto& got = archive_.record().got;
  for (const auto index : owed_)
    if (!got.contains(index))
      return on_.violated(
        "S2", test::text("publication ", index, " was acknowledged at moment ",
                         on_.seen().publications[index].accepted,
                         ", before the recovery point, and is lost"));
  const bool has_lost_some =
    std::any_of(late_.begin(), late_.end(),
                [&](std::size_t index) { return !got.contains(index); });
  if (owed_.empty() || !has_lost_some)
    return on_.violated("story",
                        "the promotion has kept nothing or lost nothing");
  add("visitor", false, "/kept/#"); // I8 covers the retained messages.
  run(10s, [this] { return is_ready(); });
  on_.advance(1s);
}

} // namespace troupe::simulator
