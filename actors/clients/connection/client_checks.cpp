#include "actors/clients/connection/client_checks.hpp"

#include "actors/clients/client_reactor.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/session/session.hpp"

namespace troupe::actors {

client_checks::client_checks(client_reactor& on)
  : on_(on),
    cache_(on.access().cache),
    bans_(std::make_shared<const auth::ban_list>()) {}

void client_checks::check_rights() {
  cache_ = on_.access().cache;
  begin(true);
}

void client_checks::set_bans(std::shared_ptr<const auth::ban_list> to) {
  bans_ = std::move(to);
  begin(false);
}

void client_checks::begin(bool rules) {
  // A round that is under way goes on, and round to here once more: bans that
  // change all the time keep nobody from being looked at.
  ban_round_ = {at_, false, true};
  if (rules)
    rule_round_ = ban_round_;
  if (!goes_on_)
    go_on();
}

void client_checks::go_on() {
  // So much in a turn: with a hundred thousand clients it takes a while.
  constexpr std::size_t at_once = 256;
  for (std::size_t done = 0; ban_round_.active && done < at_once; ++done) {
    const bool more =
      on_.clients().for_each_connection(at_, 1, [&](connection& x) {
        if (rule_round_.active && x.its_session() != nullptr)
          done += x.its_session()->subscription_count();
        on_.clients().send(x.self(), rights_changed{rule_round_.active});
      });
    at_ = more ? at_ + 1 : 0;
    for (auto* one : {&ban_round_, &rule_round_}) {
      one->came_round |= !more;
      one->active &= !one->came_round || at_ < one->from;
    }
  }
  goes_on_ = ban_round_.active;
  if (goes_on_)
    on_.post([this] { go_on(); });
}

} // namespace troupe::actors
