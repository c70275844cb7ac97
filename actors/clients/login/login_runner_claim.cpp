// Claims a client's session from its shard, and creates the session's actor.

#include "actors/clients/access/client_rewrites.hpp"
#include "actors/clients/connection/connection.hpp"
#include "actors/clients/events/client_origins.hpp"
#include "actors/clients/events/presence_reports.hpp"
#include "actors/clients/login/connect_queue.hpp"
#include "actors/clients/login/fresh_claims.hpp"
#include "actors/clients/login/login_runner.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/routing/metadata/cluster_versions.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace troupe::actors {

login_runner::progress login_runner::carry_out(const login::claim&) {
  if (here().shared().clustered()
      && !here().connects().enter(here().shard_of(login_.said().client_id),
                                  client_.self()))
    return awaits_answer{}; // `claim_late` follows when it has a slot.
  // A node that was stopped finds the CONNECTs of clients that have gone since,
  // and are connected elsewhere by now: nobody is to make room for these.
  claim_session(
    !here().shared().clustered() ? shard::never
    : stream_.peer_has_closed()
      ? here().now() - std::chrono::seconds{1}
      : std::min(here().now() + claim_is_fresh,
                 repeated_claim_is_fresh(here().shared().claims_until.load())));
  return awaits_answer{};
}

void login_runner::claim_session(shard::time_point fresh_until,
                                 bool is_repeated) {
  auto command = login_.command(client_.self());
  command.fresh_until = fresh_until;
  command.is_repeated = is_repeated;
  command.announces = announces_ = must_announce(here(), command.client_id);
  // A device keeps the session that it had under an earlier user name.
  command.any_user =
    !client_.limits().session_owner_check || login_.account().device_login != 0;
  client_access::reserve_session(login_.account(), command);
  if (command.will && command.will->message->origin().empty())
    command.will->message = with_origin(here(), *command.will->message, client_,
                                        login_.account().tenant);
  if (command.will && client_.scope().options().authorization
      && !login_.account().superuser
      && !login_.account().has_unstored_rights()) {
    shard::will_author author{client_.remote().address(),
                              std::string{client_.scope().id()}};
    if (const auto* certificate = stream_.certificate()) {
      author.certificate_name = certificate->common_name;
      author.certificate_subject = certificate->subject;
    }
    command.will->author =
      std::make_shared<shard::will_author>(std::move(author));
  }
  const auto shard = here().shard_of(command.client_id);
  here().outboxes().to_shard(shard, std::move(command));
}

// ---- the shard's answers ---------------------------------------------------

login_runner::progress login_runner::handle(const claim_late&) {
  const auto until = here().shared().claims_until.load();
  if (here().now() < until) {
    claim_session(repeated_claim_is_fresh(until), true);
    return awaits_answer{};
  }
  const std::string why{why_no_lease(here().shared().disk_faulty.load())};
  return refuse({protocol::reason_code::server_unavailable, why, why});
}

login_runner::progress login_runner::handle(const claim_refused& x) {
  if (x.other_user) {
    count(here().numbers().connect_other_user);
    return refuse(login_.not_the_owner());
  }
  const auto& member = login_.account().membership;
  if (has_asked_for_place_) {
    member->give_place_up();
  } else if (auto* places = here().shared().places.load();
             member && member->found_no_room() && places != nullptr
             && places->ask_for_place(member->tenant().name(),
                                      client_.self())) {
    has_asked_for_place_ = true;
    member->reserve_freed_place();
    return awaits_answer{};
  }
  if (member && member->found_no_room())
    member->tenant().count(here().index(), tenant_counter::connections_refused);
  return refuse(login_.no_room());
}

login_runner::progress login_runner::handle(const claim_granted_ptr& grant) {
  here().connects().leave(client_.self());
  if (login_.resuming() != nullptr)
    return awaits_answer{};
  if (!stream_.is_open() || !grant->record)
    return granted{grant};
  auto moved =
    stored_rewrites_of(client_.view()).moved(grant->record->subscriptions);
  if (moved.empty() && !(client_.asks_rules() && client_.rules_may_wait()))
    return granted{grant};
  login_.resume(grant, std::move(moved));
  return check_resumed_session();
}

login_runner::progress login_runner::check_resumed_session() {
  auto* resumed = login_.resuming();
  const auto& stored = resumed->grant->record->subscriptions;
  auto& moved = resumed->moved;
  const auto client = client_.view();
  while (resumed->checked < stored.size() + moved.size()) {
    const auto at = resumed->checked;
    const bool is_stored = at < stored.size();
    auto one = is_stored ? stored_rewrites_of(client).resumed(stored[at])
                         : moved[at - stored.size()];
    login_.await_answer(here().now());
    const auto answer = access_.may_resume(client, one);
    if (answer == auth::decision::later)
      return awaits_answer{}; // `access_answered` comes back here
    if (auth::is_failure(answer))
      return refuse(login::authorization_failed(answer));
    if (answer == auth::decision::deny && !is_stored) {
      std::swap(moved[at - stored.size()], moved.back());
      moved.pop_back();
      continue;
    }
    if (answer == auth::decision::deny)
      resumed->denied.push_back(std::move(one));
    ++resumed->checked;
  }
  return granted{resumed->grant};
}

// ---- the session -----------------------------------------------------------

std::unique_ptr<client_account>
login_runner::take_account(const shard::claim_granted& grant) {
  auto account = login_.take_account();
  if (!account->has_unstored_rights() && !client_.rules_may_wait())
    access_.forget_will();
  if (account->membership) // Only a single node has sessions without a row.
    account->membership->connect(grant.epoch != 0
                                 || here().shared().clustered());
  return account;
}

session* login_runner::make_session(const shard::claim_granted& grant) {
  auto& numbers = here().numbers();
  const auto& said = login_.said();
  // The client gets no CONNACK, so its session has to stay as it is.
  const bool is_refused = !stream_.is_open() && login_.resuming() != nullptr;
  session::setup setup;
  setup.self = client_.self();
  setup.link = &client_;
  setup.client_id = said.client_id;
  setup.epoch = grant.epoch;
  setup.incarnation = grant.incarnation;
  setup.expiry_interval =
    is_refused && said.expiry_interval == 0
      ? std::min(client_.limits().session_expiry_interval,
                 client_.limits().max_session_expiry_interval)
      : said.expiry_interval;
  setup.resumed = grant.record != nullptr;
  setup.former = grant.former;
  setup.receive_maximum = said.receive_maximum;
  setup.version = client_.version();
  setup.bridge = said.bridge;
  setup.has_will = said.will != nullptr;
  setup.has_user =
    !client_.tenant_name().empty()
    || (client_.limits().session_owner_check
        && (client_.account().user_name || !client_.mount().empty()));
  auto made =
    spawn_pinned<session>(here().shared().system, here(), std::move(setup));
  here().clients().set_session(client_.self(), made.self,
                               std::move(made.handle));
  if (grant.record)
    try {
      made.self->restore(grant);
    } catch (const std::exception& e) {
      // Half of it is in the index, and the shard waits for its release.
      here().shared().fail("the session of " + said.client_id
                           + " cannot be resumed: " + e.what());
      return nullptr;
    }
  count(grant.session_present ? numbers.session_resumed
                              : numbers.session_created);
  return made.self;
}

std::size_t login_runner::drop_denied_subscriptions(session& resumed) {
  const auto& denied = login_.resuming()->denied;
  return resumed.drop_subscriptions([&denied](const subscription_info& held) {
    return std::any_of(denied.begin(), denied.end(), [&](const auto& one) {
      return one.filter == held.filter && one.share_name == held.share_name;
    });
  });
}

} // namespace troupe::actors
