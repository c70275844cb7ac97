// Clients by name and by page, without going through all of them.

#include "actors/clients/connection/connection.hpp"
#include "actors/clients/connection/inside_door.hpp"
#include "actors/clients/session/session.hpp"
#include "actors/operations/backlogs.hpp"
#include "actors/operations/identity_walk.hpp"
#include "actors/operations/one_client.hpp"
#include "actors/operations/operations.hpp"
#include "actors/operations/session_walk.hpp"
#include "actors/shards/reactor_calls.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// So many places of a reactor are looked at in one turn.
constexpr std::size_t places_at_once = 2'048;
/// Likewise for a page, and so many of them are described: a few microseconds.
constexpr std::size_t page_places_at_once = 128;
constexpr std::size_t described_at_once = 2;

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
         && x.its_session()->client_id() > which.after_id
         && (which.user_names.empty()
             || (user != nullptr && is_one_of(which.user_names, *user)))
         && (which.tenant.empty() || x.tenant_name() == which.tenant)
         && (which.listener.empty() || x.scope().id() == which.listener);
}

/// Fills one page of clients.
struct page_search {
  const operations::client_query& which;
  std::size_t skip;
  std::size_t most;
  bool takes_all = which.takes_all();
  operations::client_page found{};

  void add(std::optional<client_info>&& x) {
    if (!x || !which.takes(*x))
      return;
    if (found.passed < skip)
      ++found.passed;
    else if (found.rows.size() < most)
      found.rows.push_back(std::move(*x));
    else
      found.more = true;
  }

  /// @returns whether it had to be described.
  bool look_at(const connection& x) {
    // Parts of this program are shown to who looks for their names.
    if (x.its_session() == nullptr
        || (is_inside(x.scope()) && !which.like_client_id.starts_with('$')))
      return false;
    if (takes_all && found.passed < skip) {
      ++found.passed;
      return false;
    }
    if (!takes_all && !may_pass(which, x))
      return false;
    if (which.last_wanted_id
        && x.its_session()->client_id() > *which.last_wanted_id) {
      ++found.passed;
      return false;
    }
    add(x.describe());
    return true;
  }

  /// One turn's share, from `place` on.
  /// @param scale  multiplies the share.
  /// @returns false: the page or the reactor is at its end.
  bool step(reactor& on, std::size_t& place, std::size_t scale) {
    const auto end = place + scale * page_places_at_once;
    std::size_t described = 0;
    const auto look = [&](const connection& x) {
      described += look_at(x) ? 1U : 0U;
    };
    while (place < end && described < scale * described_at_once)
      if (!on.clients().for_each_connection(place++, 1, look) || found.more)
        return false;
    return true;
  }

  /// Messages wait during a step, so steps are small. They grow with the time
  /// that the search has taken, else a reactor with long turns would never end
  /// it.
  void go_through(reactor& on, std::size_t place) {
    constexpr std::chrono::milliseconds growth{1};
    constexpr std::int64_t scale_max = 64;
    const auto began = std::chrono::steady_clock::now();
    in_turns(on, [&] {
      const auto scale =
        1 + (std::chrono::steady_clock::now() - began) / growth;
      return step(on, place,
                  static_cast<std::size_t>(std::min(scale, scale_max)));
    });
    if (found.more) // The last one that was looked at did not fit.
      found.next = (std::uint64_t{on.index()} << 32) + place - 1;
  }
};

} // namespace

bool operations::client_query::takes_all() const {
  return client_ids.empty() && user_names.empty() && like_client_id.empty()
         && like_user_name.empty() && address.empty() && listener.empty()
         && !clean_start && !version && !connected_most && !connected_least
         && tenant.empty() && after_id.empty();
}

bool operations::client_query::takes(const client_info& x) const {
  return (tenant.empty() || x.tenant == tenant)
         && is_one_of(client_ids, x.client_id)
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

std::optional<client_info> operations::client(const std::string& client_id) {
  std::optional<client_info> found;
  with_client(of_, client_id, tenant_,
              [&](connection& x, session&) { found = x.describe(); });
  return found;
}

std::optional<std::uint64_t>
operations::shared_backlog(const std::string& client_id) const {
  std::vector<subscription_info> joined;
  with_client(of_, client_id, tenant_, [&](connection&, session& its) {
    joined = its.describe_subscriptions();
  });
  std::erase_if(joined, [](const auto& x) {
    return x.share_name.empty() || x.share_name == "$exclusive";
  });
  if (joined.empty())
    return std::nullopt;
  const auto groups = find_groups(shared_, {freshness::recent, detail_timeout});
  if (!groups)
    return std::nullopt;
  std::uint64_t sum = 0;
  for (const auto& group : *groups)
    for (const auto& x : joined)
      if (x.share_name == group.name.share_name
          && x.filter == group.name.filter)
        sum += group.backlog;
  return sum;
}

operations::client_page operations::clients(const client_query& which,
                                            std::size_t skip, std::size_t most,
                                            std::uint64_t from) {
  page_search page{which, skip, most};
  if (!which.client_ids.empty()) { // whoever names them needs no search
    for (auto i = from; i < which.client_ids.size() && !page.found.more; ++i) {
      page.add(client(which.client_ids[i]));
      page.found.next = i;
    }
    return std::move(page.found);
  }
  page.found.rows.reserve(std::min(most, places_at_once)); // not on a reactor
  const auto first = from >> 32;
  for (auto i = first; i < shared_.reactors.size() && !page.found.more; ++i)
    page.go_through(*shared_.reactors[i], i == first ? from & 0xFFFF'FFFF : 0);
  return std::move(page.found);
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
      run_on(shared_, i, [&](reactor& on) {
        further = on.clients().for_each_connection(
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

bool visit_identities(shared_state& node, std::chrono::milliseconds timeout,
                      const std::function<void(const client_view&)>& visit) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (std::size_t i = 0; i < node.reactors.size(); ++i) {
    bool has_more = true;
    for (std::size_t from = 0; has_more; from += places_at_once) {
      if (from != 0 && std::chrono::steady_clock::now() > deadline)
        return false;
      run_on(node, i, [&](reactor& on) {
        has_more = on.clients().for_each_connection(
          from, places_at_once, [&](const connection& x) {
            if (x.its_session() != nullptr && !is_inside(x.scope()))
              visit(x.view());
          });
      });
    }
  }
  return true;
}

std::size_t operations::count_clients(const client_query& which) {
  if (!which.takes_all())
    return clients(which, static_cast<std::size_t>(-1), 0).passed;
  return gauge_total(shared_.reactors, &metrics::sessions);
}

} // namespace troupe::actors
