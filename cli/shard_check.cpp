#include "cli/shard_check.hpp"

#include "shard/state/retained_index.hpp"
#include "shard/state/retained_scan.hpp"
#include "storage/keys.hpp"

#include <algorithm>
#include <set>

namespace troupe::cli {

using shard::row_family;
using shard::timer_kind;

namespace {

constexpr std::size_t most_problems = 100;

std::string behind(std::uint64_t sequence, const shard::applied_row& at) {
  return "message " + std::to_string(sequence) + ", the last one is "
         + std::to_string(at.sequence);
}

std::string number(std::uint32_t filter) {
  return "filter " + std::to_string(filter);
}

shard::time_point will_timer_of(const shard::session_row& x) {
  return x.will_due == shard::never ? shard::never
                                    : std::min(x.will_due, x.early_timer);
}

/// Keeps the last row.
struct one_row final : shard::row_target {
  shard::session_row session;
  shard::message_row message;
  void load_session(const std::string&, shard::session_row&& x) override {
    session = std::move(x);
  }
  void load_message(std::uint64_t, shard::message_row&& x) override {
    message = std::move(x);
  }
};

} // namespace

void shard_check::tell(const std::string& what) {
  if (problems_.size() == most_problems)
    ++more_problems_;
  else
    problems_.push_back("shard " + std::to_string(shard_) + ": " + what);
}

std::vector<std::string> shard_check::problems() const {
  auto all = problems_;
  if (more_problems_ != 0)
    all.push_back("shard " + std::to_string(shard_) + ": and "
                  + std::to_string(more_problems_) + " more");
  return all;
}

// ---- reading ----------------------------------------------------------------

void shard_check::read(row_family family) {
  const auto prefix = storage::key_of(shard_);
  const auto rows = rows_.open(family, prefix);
  for (rows->seek(prefix); rows->valid(); rows->next())
    shard::load_row(family, rows->key(), rows->value(), shard_, times_, *this);
}

bool shard_check::has_rows() const {
  const auto prefix = storage::key_of(shard_);
  for (std::size_t i = 0; i < shard::row_family_names.size(); ++i) {
    const auto rows = rows_.open(static_cast<row_family>(i), prefix);
    rows->seek(prefix);
    if (rows->valid())
      return true;
  }
  return false;
}

void shard_check::run() {
  const auto applied =
    rows_.get(row_family::applied, shard::applied_key(shard_));
  if (!applied) {
    if (has_rows())
      tell("it has rows, but not the one that says where it stands");
    return;
  }
  // Of its own time, so that no deadline is too far away to be told.
  times_ = {shard::time_point{}, shard::stored_time(*applied)};
  for (const auto family :
       {row_family::applied, row_family::filter, row_family::holder,
        row_family::group, row_family::message, row_family::backlog,
        row_family::session, row_family::owned, row_family::timer,
        row_family::retained, row_family::exclusive, row_family::outbox,
        row_family::inbound})
    read(family);
  check_retained_index();
  for (const auto& [id, x] : filters_) {
    if (x.holders != x.found)
      tell(number(id) + " has " + std::to_string(x.holders)
           + " holders, there are rows of " + std::to_string(x.found));
    if (x.found == 0 && !x.has_members)
      tell(number(id) + " has no holder");
    if (x.shared && !x.group)
      tell(number(id) + " is shared and has no row of its group");
  }
  compare_counts();
}

void shard_check::compare_counts() {
  const auto compare = [&](const char* what, std::uint64_t said,
                           std::uint64_t found) {
    if (said != found)
      tell("it has " + std::to_string(said) + ' ' + what
           + " as it says, there are rows of " + std::to_string(found));
  };
  // Not the backlog: it may be off after a crash.
  compare("sessions", at_.sessions, counted_.sessions);
  compare("sessions without an owner", at_.offline, counted_.offline);
  compare("retained messages", at_.retained, counted_.retained);
  compare("delayed messages", at_.delayed, counted_.delayed);
  compare("devices", device_totals_.total, counted_devices_.total);
  compare("online devices", device_totals_.online, counted_devices_.online);
}

// ---- devices ----------------------------------------------------------------

void shard_check::load_device_row(std::string_view key,
                                  std::string_view value) {
  using devices::row_kind;
  const auto kind = static_cast<row_kind>(key.front());
  if (kind == row_kind::totals)
    device_totals_ =
      shard::decode_device_row<devices::device_totals>(value).counts;
  if (kind != row_kind::device)
    return;
  const auto device = shard::decode_device_row<devices::device>(value);
  counted_devices_ += devices::counts_of(device);
  const auto require = [&](const std::string& row, const std::string& what) {
    if (!is_there(row_family::applied, shard::device_row_key(shard_, row)))
      tell("device " + device.name + " lacks " + what);
  };
  require(
    devices::row_key(row_kind::group_index, device.settings.group, device.name),
    "its row in the index of groups");
  require(
    devices::row_key(row_kind::kind_index, device.settings.kind, device.name),
    "its row in the index of kinds");
  if (const auto expiry = devices::expiry_index_key(device); !expiry.empty())
    require(expiry, "its row in the index of certificates");
  for (const auto& job : device.open_jobs)
    require(devices::row_key(row_kind::execution, device.name, job),
            "its execution of the job " + job);
}

// ---- filters ----------------------------------------------------------------

void shard_check::load_filter(shard::filter_name&& name,
                              const shard::filter_row& x) {
  if (x.id >= at_.next_filter)
    tell("filter " + name.filter + " has number " + std::to_string(x.id)
         + ", which is still to be given");
  const auto [at, fresh] = filters_.try_emplace(x.id);
  if (!fresh) {
    tell("filter " + name.filter + " has number " + std::to_string(x.id)
         + ", which another one has");
    return;
  }
  at->second.holders = x.holders;
  at->second.shared = name.shared();
  at->second.floor = x.floor;
}

void shard_check::load_holder_cursor(const std::string& client_id,
                                     std::uint64_t sequence) {
  holder_ = client_id;
  cursor_ = sequence;
  if (sequence > at_.sequence)
    tell(client_id + " is done up to " + behind(sequence, at_));
}

void shard_check::load_holder(const std::string& client_id,
                              std::uint32_t filter,
                              const shard::holder_row& x) {
  if (x.start > at_.sequence)
    tell(client_id + " holds " + number(filter) + " behind "
         + behind(x.start, at_));
  const auto at = filters_.find(filter);
  if (at == filters_.end()) {
    tell(client_id + " holds " + number(filter) + ", which is not there");
    return;
  }
  ++at->second.found;
  const auto cursor = client_id == holder_ ? cursor_ : 0;
  if (!at->second.shared)
    at->second.done = std::min(at->second.done, std::max(cursor, x.start));
}

void shard_check::load_group(std::uint32_t filter, shard::group_row&& x) {
  if (x.up_to > at_.sequence
      || (!x.done.empty() && x.done.back() > at_.sequence))
    tell("the group of " + number(filter) + " is done up to "
         + behind(x.done.empty() ? x.up_to : x.done.back(), at_));
  const auto at = filters_.find(filter);
  if (at == filters_.end() || !at->second.shared) {
    tell("there is a group of " + number(filter)
         + (at == filters_.end() ? ", which is not there"
                                 : ", which is not shared"));
    return;
  }
  at->second.has_members = (x.nodes && !x.nodes->members.empty())
                           || x.kept_until_ms != 0 || x.is_gated;
  at->second.done = x.open.empty() ? x.up_to : x.open.front() - 1;
  at->second.group = std::make_unique<shard::group_row>(std::move(x));
}

// ---- messages ---------------------------------------------------------------

void shard_check::load_message(std::uint64_t sequence, shard::message_row&&) {
  if (sequence > at_.sequence)
    tell("there is " + behind(sequence, at_));
}

void shard_check::load_page(std::uint32_t filter, std::uint64_t last,
                            shard::page_row&& x) {
  if (last > at_.sequence)
    tell("a page of " + number(filter) + " has " + behind(last, at_));
  const auto at = filters_.find(filter);
  if (at == filters_.end())
    return; // nobody needs it: it is cleaned away some day
  for (const auto& entry : x.entries) {
    if (entry.message
        || entry.sequence <= std::max(at->second.done, at->second.floor)
        || (at->second.group && at->second.group->is_finished(entry.sequence)))
      continue;
    const auto of =
      number(filter) + " needs message " + std::to_string(entry.sequence);
    const auto key = shard::message_key(shard_, entry.sequence);
    const auto value = rows_.get(row_family::message, key);
    if (!value) {
      tell(of + ", which is not there");
      continue;
    }
    one_row row;
    shard::load_row(row_family::message, key, *value, shard_, times_, row);
    const auto& listed = row.message.filters;
    if (std::find(listed.begin(), listed.end(), filter) == listed.end())
      tell(of + ", which does not know of it");
  }
}

void shard_check::load_retained(shard::retained_row&& x) {
  ++counted_.retained;
  const std::string topic{x.message->topic()};
  if (x.sequence > at_.sequence)
    tell("retained message of " + topic + " is " + behind(x.sequence, at_));
  // One that was replaced may have left its own: that does nothing.
  if (x.message->has_expiry()
      && !is_there(
        row_family::timer,
        shard::timer_row_key(shard_,
                             {x.message->expires_at(), timer_kind::retained,
                              shard::retained_key(topic)},
                             times_)))
    tell("retained message of " + topic + " expires, but has no timer");
}

void shard_check::check_retained_index() {
  constexpr auto family = row_family::retained;
  const auto prefix = storage::key_of(shard_);
  const auto mark = rows_.get(
    family, shard::retained_row_key(shard_, shard::retained_index_mark));
  const auto has_row = [&](std::string_view key) {
    return is_there(family, shard::retained_row_key(shard_, key));
  };
  const auto rows = rows_.open(family, prefix);
  for (rows->seek(prefix); rows->valid(); rows->next()) {
    const auto key = rows->key().substr(prefix.size());
    if (!shard::is_retained_index_key(key)) {
      if (mark && (mark->empty() || key <= *mark)
          && !std::ranges::all_of(shard::retained_index_keys(key), has_row))
        tell("retained message of " + shard::retained_topic(key)
             + " is missing in the index");
    } else if (const auto listed = shard::indexed_retained_key(key);
               key != shard::retained_index_mark && !has_row(listed)) {
      tell("the index lists " + shard::retained_topic(listed)
           + ", which has no retained message");
    }
  }
}

// ---- sessions ---------------------------------------------------------------

void shard_check::load_session(const std::string& client_id,
                               shard::session_row&& x) {
  ++counted_.sessions;
  counted_.offline += x.owned ? 0 : 1;
  if (x.epoch > at_.last_epoch)
    tell(client_id + " has epoch " + std::to_string(x.epoch)
         + ", the last one given is " + std::to_string(at_.last_epoch));
  if (x.owned
      && !is_there(
        row_family::owned,
        shard::owned_key(shard_, shard::owner_key(x.index_node, client_id))))
    tell(client_id + " has an owner, but is not among those that have");
  for (const auto& [due, kind] :
       {std::pair{will_timer_of(x), timer_kind::will},
        std::pair{x.expiry_timer(), timer_kind::session},
        std::pair{x.claim_due, timer_kind::claim}})
    if (due != shard::never
        && !is_there(
          row_family::timer,
          shard::timer_row_key(shard_, {due, kind, client_id}, times_)))
      tell(client_id
           + (kind == timer_kind::will      ? " has a Will that is due"
              : kind == timer_kind::session ? " expires"
                                            : " is claimed")
           + ", but has no timer");
  std::set<std::uint16_t> identifiers;
  for (const auto& y : x.record->kept)
    if (y.packet_identifier != 0
        && !identifiers.insert(y.packet_identifier).second)
      tell(client_id + " has Packet Identifier "
           + std::to_string(y.packet_identifier) + " in flight twice");
}

/// @returns one without a record if there is none.
shard::session_row shard_check::session_of(const std::string& client_id) const {
  one_row row;
  const auto key = shard::session_key(shard_, client_id);
  if (const auto value = rows_.get(row_family::session, key))
    shard::load_row(row_family::session, key, *value, shard_, times_, row);
  return std::move(row.session);
}

void shard_check::load_owned(const std::string& key) {
  const auto client_id = shard::client_id_of_owner_key(key);
  const auto session = session_of(client_id);
  if (session.record == nullptr)
    tell(client_id + " is owned, but has no session");
  else if (!session.owned)
    tell(client_id + " is owned, but its session says that it is not");
  else if (key != shard::owner_key(session.index_node, client_id))
    tell(client_id + " is indexed under another node than its session says");
}

void shard_check::compare_timer(const std::string& client_id, timer_kind kind,
                                shard::time_point due) {
  const auto* name = kind == timer_kind::will      ? "Will"
                     : kind == timer_kind::session ? "session"
                                                   : "next owner";
  const auto session = session_of(client_id);
  if (session.record == nullptr)
    tell(client_id + " has a timer of its " + name + ", but no session");
  // A return may have left a Will's timer beside that of the expiry.
  else if (kind == timer_kind::claim
             ? due != session.claim_due
             : due != session.expiry_timer()
                 && (kind != timer_kind::will || due != will_timer_of(session)))
    tell(client_id + " has a timer of its " + name
         + " that its session does not know");
}

void shard_check::load_timer(shard::timer_row&& x) {
  const auto& [due, kind, of] = x.first;
  switch (kind) {
  case timer_kind::delayed:
    ++counted_.delayed;
    if (of.size() != sizeof(std::uint64_t)
        || storage::get<std::uint64_t>(of) >= at_.next_delayed)
      tell("a delayed message to " + std::string{x.second->topic()}
           + " has a number that is still to be given");
    break;
  case timer_kind::will:
  case timer_kind::session:
  case timer_kind::claim:
    compare_timer(of, kind, due);
    break;
  case timer_kind::retained:
    break; // see `load_retained`
  case timer_kind::missing:
  case timer_kind::execution:
    if (const auto name = of.substr(0, of.find('\0'));
        !is_there(row_family::applied,
                  shard::device_row_key(
                    shard_, devices::row_key(devices::row_kind::device, name))))
      tell("device " + name + " has a timer, but no row");
    break;
  case timer_kind::receipt:
    if (!is_there(row_family::applied,
                  shard::device_row_key(
                    shard_, devices::row_key(devices::row_kind::receipt, of))))
      tell("receipt " + of + " has a timer, but no row");
    break;
  }
}

} // namespace troupe::cli
