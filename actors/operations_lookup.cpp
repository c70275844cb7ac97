// Clients by name and by page, without going through all of them.

#include "actors/clients/connection.hpp"
#include "actors/clients/inside_door.hpp"
#include "actors/clients/session.hpp"
#include "actors/one_client.hpp"
#include "actors/operations.hpp"

#include <algorithm>
#include <future>

namespace troupe::actors {

namespace {

/// So many places of a reactor are looked at in one turn.
constexpr std::size_t places_at_once = 2'048;

bool is_one_of(const std::vector<std::string>& all, const std::string& x) {
  return all.empty() || std::find(all.begin(), all.end(), x) != all.end();
}

/// `192.0.2.7:1234`, `[::1]:1234`: without the port.
std::string_view host_of(std::string_view peer) {
  peer = peer.substr(0, peer.rfind(':'));
  if (peer.starts_with('[') && peer.ends_with(']'))
    peer = peer.substr(1, peer.size() - 2);
  return peer;
}

/// What costs little to see, before a client is described.
bool may_pass(const operations::client_query& which, const connection& x) {
  const auto* user = x.user_name();
  return x.its_session()->client_id().find(which.like_client_id)
           != std::string::npos
         && (which.user_names.empty()
             || (user != nullptr && is_one_of(which.user_names, *user)))
         && (which.listener.empty() || x.scope().id() == which.listener);
}

} // namespace

bool operations::client_query::takes_all() const {
  return client_ids.empty() && user_names.empty() && like_client_id.empty()
         && like_user_name.empty() && address.empty() && listener.empty()
         && !clean_start && !version && !connected_most && !connected_least;
}

bool operations::client_query::takes(const client_info& x) const {
  return is_one_of(client_ids, x.client_id)
         && is_one_of(user_names, x.user_name)
         && x.client_id.find(like_client_id) != std::string::npos
         && x.user_name.find(like_user_name) != std::string::npos
         && (address.empty() || host_of(x.peer) == address)
         && (listener.empty() || x.listener == listener)
         && (!clean_start || x.clean_start == *clean_start)
         && (!version || static_cast<int>(x.version) == *version)
         && (!connected_most || x.connected_for <= *connected_most)
         && (!connected_least || x.connected_for >= *connected_least);
}

void operations::on_one(std::size_t index,
                        const std::function<void(reactor&)>& f) const {
  std::promise<void> done;
  auto& on = *shared_.reactors[index];
  on.post([&] {
    try {
      f(on);
      done.set_value();
    } catch (...) {
      done.set_exception(std::current_exception());
    }
  });
  done.get_future().get();
}

client_ref operations::find(const std::string& client_id) const {
  return find_client(shared_, client_id);
}

std::optional<client_info> operations::client(const std::string& client_id) {
  std::optional<client_info> found;
  if (const auto who = find(client_id))
    on_one(who.reactor, [&](reactor& on) {
      if (const auto* x = on.connection_of(who))
        found = x->describe();
    });
  return found;
}

operations::client_page operations::clients(const client_query& which,
                                            std::size_t skip,
                                            std::size_t most) {
  client_page found;
  if (!which.client_ids.empty()) { // whoever names them needs no search
    for (const auto& id : which.client_ids)
      if (auto x = client(id); x && which.takes(*x)) {
        if (found.passed < skip)
          ++found.passed;
        else if (found.rows.size() < most)
          found.rows.push_back(std::move(*x));
        else
          found.more = true;
      }
    return found;
  }
  found.rows.reserve(std::min(most, places_at_once)); // not on a reactor
  const bool all = which.takes_all();
  // Messages wait while clients are described, so a page takes several turns.
  const auto rows_at_once = std::max<std::size_t>(8, most / 12);
  for (std::size_t i = 0; i < shared_.reactors.size() && !found.more; ++i) {
    bool behind = true; // there are further places
    for (std::size_t from = 0; behind && !found.more;)
      on_one(i, [&](reactor& on) {
        const auto enough = found.rows.size() + rows_at_once;
        std::optional<std::size_t> rest; // the first place for the next turn
        behind = on.for_each_connection(
          from, places_at_once, [&](const connection& x) {
            if (!rest && found.rows.size() == enough)
              rest = x.self().slot;
            // Parts of this program are shown to who looks for their names.
            if (rest || found.more || x.its_session() == nullptr
                || (is_inside(x.scope())
                    && !which.like_client_id.starts_with('$')))
              return;
            // Who is passed over need not be described.
            if (all && found.passed < skip) {
              ++found.passed;
              return;
            }
            if (!all && !may_pass(which, x))
              return;
            auto row = x.describe();
            if (!row || !which.takes(*row))
              return;
            if (found.passed < skip)
              ++found.passed;
            else if (found.rows.size() < most)
              found.rows.push_back(std::move(*row));
            else
              found.more = true;
          });
        behind |= rest.has_value();
        from = rest.value_or(from + places_at_once);
      });
  }
  return found;
}

std::vector<client_info> operations::behind(std::size_t queued,
                                            std::chrono::milliseconds blocked,
                                            std::size_t most) {
  std::vector<client_info> found;
  for (std::size_t i = 0; i < shared_.reactors.size(); ++i) {
    const auto end = found.size() + most;
    bool further = true;
    for (std::size_t from = 0; further && found.size() < end;
         from += places_at_once)
      on_one(i, [&](reactor& on) {
        further = on.for_each_connection(
          from, places_at_once, [&](const connection& x) {
            if (x.its_session() == nullptr || is_inside(x.scope())
                || found.size() == end
                || (x.its_session()->queued() < queued
                    && x.blocked_for() < blocked))
              return;
            if (auto row = x.describe())
              found.push_back(std::move(*row));
          });
      });
  }
  return found;
}

std::size_t operations::count_clients(const client_query& which) {
  if (!which.takes_all())
    return clients(which, static_cast<std::size_t>(-1), 0).passed;
  std::int64_t all = 0;
  for (const auto& x : shared_.reactors)
    all += x->numbers().sessions.load();
  return static_cast<std::size_t>(std::max<std::int64_t>(all, 0));
}

} // namespace troupe::actors
