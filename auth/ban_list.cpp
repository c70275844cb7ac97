#include "auth/ban_list.hpp"

#include "auth/address.hpp"
#include "auth/ban_patterns.hpp"
#include "protocol/hash.hpp"
#include "protocol/topic.hpp"

#include <algorithm>
#include <optional>

namespace troupe::auth {

namespace {

using detail::ban_shard;
using detail::shared_ban;

bool is_pattern(ban_kind as) noexcept {
  return as == ban_kind::clientid_re || as == ban_kind::username_re;
}

/// Of a network; an address is one with all bits in its prefix. Without its
/// text, which takes longer to make than the rest of a look for it.
std::uint64_t hash_of(const network& in) noexcept {
  return protocol::hash64(
    {reinterpret_cast<const char*>(in.base.bytes.data()), in.base.width() / 8},
    std::uint64_t{1} << 32U | in.prefix);
}

/// @param who  in canonical form.
std::uint64_t hash_of(ban_kind as, std::string_view who) {
  if (as == ban_kind::peerhost || as == ban_kind::peerhost_net)
    if (const auto read = network::parse(who); read.index() == 0)
      return hash_of(std::get<network>(read));
  return protocol::hash64(who, static_cast<std::uint64_t>(as));
}

template <class Items>
auto position(Items& items, std::uint64_t hash) {
  return std::lower_bound(
    items.begin(), items.end(), hash,
    [](const ban_shard::item& x, std::uint64_t h) { return x.hash < h; });
}

/// The first ban of this hash for which `fits` is true, or null.
template <class Fits>
const shared_ban* find_in(const ban_shard* shard, std::uint64_t hash,
                          const Fits& fits) {
  if (!shard)
    return nullptr;
  for (auto at = position(shard->items, hash);
       at != shard->items.end() && at->hash == hash; ++at)
    if (fits(*at->what))
      return &at->what;
  return nullptr;
}

/// Whether a ban of its client id is for this client.
bool is_for(const ban& what, const identity& who) {
  if (!what.user_name.empty() && who.user_name != what.user_name)
    return false;
  return what.peerhost.empty()
         || (who.peer != nullptr && what.peerhost == host_of(*who.peer));
}

/// The form of a name in which bans are compared; as it is if it has no other.
std::string canonical(ban_kind as, std::string_view who) {
  if (as == ban_kind::peerhost)
    if (const auto a = address::parse(who))
      return a->to_string();
  if (as == ban_kind::peerhost_net)
    if (const auto read = network::parse(who); read.index() == 0)
      return std::get<network>(read).to_string();
  return std::string{who};
}

void make_canonical(ban& what) {
  what.who = canonical(what.as, what.who);
  what.peerhost = canonical(ban_kind::peerhost, what.peerhost);
}

std::string wrong_clients(const ban& what) {
  if (what.user_name.empty() && what.peerhost.empty())
    return {};
  if (what.as != ban_kind::clientid)
    return "only a ban of a clientid can be for one user name or address";
  if (!what.peerhost.empty() && what.peerhost != "unix"
      && !address::parse(what.peerhost))
    return "peerhost \"" + what.peerhost
           + "\" is not an address: expected one such as \"10.1.2.3\", or "
             "\"unix\"";
  return {};
}

std::string wrong_name(ban_kind as, std::string_view who) {
  const auto kind = std::string{to_string(as)};
  if (who.empty())
    return kind + " is empty: name whom to ban";
  if (who.size() > 65'535 || !protocol::is_valid_utf8(who))
    return kind
           + " is longer than 65,535 bytes, not UTF-8 or holds U+0000: no "
             "client has such a name";
  if (as == ban_kind::peerhost && !address::parse(who))
    return kind + " \"" + std::string{who}
           + "\" is not an address: expected one such as \"10.1.2.3\"; use "
             "peerhost_net for a network";
  if (as == ban_kind::peerhost_net)
    if (const auto read = network::parse(who); read.index() == 1)
      return kind + " " + std::get<1>(read);
  if (!is_pattern(as))
    return {};
  if (who.size() > ban_table::pattern_size_max)
    return kind + " is longer than "
           + std::to_string(ban_table::pattern_size_max)
           + " bytes: write a shorter expression, or several";
  if (const auto wrong = detail::ban_patterns::problem_with(who);
      !wrong.empty())
    return kind + " is not a usable regular expression: " + wrong;
  return {};
}

} // namespace

const ban* ban_list::look_up(ban_kind as, std::string_view who,
                             std::int64_t now_ms) const {
  const auto hash = hash_of(as, who);
  const auto* const found =
    find_in(shards_[hash % detail::ban_shards].get(), hash,
            [&](const ban& x) { return x.as == as && x.who == who; });
  return found && (*found)->in_force(now_ms) ? found->get() : nullptr;
}

const ban* ban_list::look_up_client_id(const identity& who,
                                       std::int64_t now_ms) const {
  const auto hash = hash_of(ban_kind::clientid, who.client_id);
  const auto* const found =
    find_in(shards_[hash % detail::ban_shards].get(), hash, [&](const ban& x) {
      return x.as == ban_kind::clientid && x.who == who.client_id
             && x.in_force(now_ms) && is_for(x, who);
    });
  return found ? found->get() : nullptr;
}

const ban* ban_list::look_up_networks(const net::endpoint& peer,
                                      std::int64_t now_ms) const {
  const auto a = address::of(peer);
  if (!a)
    return nullptr;
  const auto any = [this](const network& in) {
    const auto hash = hash_of(in);
    const auto* const shard = shards_[hash % detail::ban_shards].get();
    if (!shard)
      return false;
    const auto at = position(shard->items, hash);
    return at != shard->items.end() && at->hash == hash;
  };
  if (any({*a, static_cast<std::uint8_t>(a->width())}))
    if (const auto* const found =
          look_up(ban_kind::peerhost, a->to_string(), now_ms))
      return found;
  for (unsigned i = a->width() + 1; i-- != 0;) {
    if ((a->v6 ? prefixes_.v6[i] : prefixes_.v4[i]) == 0)
      continue;
    const network in{a->masked(i), static_cast<std::uint8_t>(i)};
    if (any(in))
      if (const auto* const found =
            look_up(ban_kind::peerhost_net, in.to_string(), now_ms))
        return found;
  }
  return nullptr;
}

const ban* ban_list::find(const identity& who, std::int64_t now_ms) const {
  if (size_ == 0)
    return nullptr;
  if (const auto* const found = look_up_client_id(who, now_ms))
    return found;
  if (who.user_name)
    if (const auto* const found =
          look_up(ban_kind::username, *who.user_name, now_ms))
      return found;
  if (who.peer)
    if (const auto* const found = look_up_networks(*who.peer, now_ms))
      return found;
  if (client_patterns_)
    if (const auto* const found = client_patterns_->find(who.client_id, now_ms))
      return found;
  return user_patterns_ && who.user_name
           ? user_patterns_->find(*who.user_name, now_ms)
           : nullptr;
}

void ban_list::for_each(const std::function<void(const ban&)>& use) const {
  static const ban_list no_bans;
  for_each_unshared(no_bans, use);
}

void ban_list::for_each_named(
  ban_kind as, std::string_view who,
  const std::function<void(const ban&)>& use) const {
  const auto name = canonical(as, who);
  const auto visit = [&](const ban& candidate) {
    if (candidate.as == as && candidate.who == name)
      use(candidate);
    return false;
  };
  if (!is_pattern(as)) {
    const auto hash = hash_of(as, name);
    find_in(shards_[hash % detail::ban_shards].get(), hash, visit);
  } else if (const auto& patterns = as == ban_kind::clientid_re
                                      ? client_patterns_
                                      : user_patterns_) {
    for (const auto& one : patterns->bans())
      visit(*one);
  }
}

void ban_list::for_each_unshared(
  const ban_list& other, const std::function<void(const ban&)>& use) const {
  for (std::size_t i = 0; i != shards_.size(); ++i)
    if (shards_[i] && shards_[i] != other.shards_[i])
      for (const auto& one : shards_[i]->items)
        use(*one.what);
  for (const auto* const patterns :
       {client_patterns_.get(), user_patterns_.get()})
    if (patterns)
      for (const auto& one : patterns->bans())
        use(*one);
}

ban_table::ban_table(options how) : how_{how} {}
ban_table::~ban_table() = default;

std::vector<shared_ban>& ban_table::patterns(ban_kind as) noexcept {
  return as == ban_kind::clientid_re ? client_patterns_ : user_patterns_;
}

const shared_ban* ban_table::find(const ban& like) const {
  const auto same = [&like](const ban& x) { return x.bans_the_same(like); };
  if (!is_pattern(like.as)) {
    const auto hash = hash_of(like.as, like.who);
    return find_in(shards_[hash % detail::ban_shards].get(), hash, same);
  }
  const auto& in =
    like.as == ban_kind::clientid_re ? client_patterns_ : user_patterns_;
  const auto at = std::find_if(in.begin(), in.end(),
                               [&](const auto& one) { return same(*one); });
  return at == in.end() ? nullptr : &*at;
}

const ban* ban_table::get(ban_kind as, std::string_view who) const {
  ban like;
  like.as = as;
  like.who = canonical(as, who);
  const auto* const found = find(like);
  return found ? found->get() : nullptr;
}

void ban_table::remove(const ban& like) {
  auto what = like;
  make_canonical(what);
  if (const auto* const found = find(what))
    erase(shared_ban{*found});
}

/// The shard of `hash`, made or copied if a list has it.
ban_shard& ban_table::own(std::uint64_t hash) {
  auto& shard = shards_[hash % detail::ban_shards];
  if (!shard)
    shard = std::make_shared<ban_shard>();
  else if (shard->epoch != epoch_)
    shard = std::make_shared<ban_shard>(*shard);
  shard->epoch = epoch_;
  return *shard;
}

void ban_table::count_network(const ban& what, bool more) {
  if (what.as != ban_kind::peerhost_net)
    return;
  const auto net = std::get<network>(network::parse(what.who));
  auto& count =
    net.base.v6 ? prefixes_.v6[net.prefix] : prefixes_.v4[net.prefix];
  more ? ++count : --count;
}

std::string ban_table::add(ban what) {
  if (auto wrong = wrong_name(what.as, what.who); !wrong.empty())
    return wrong;
  if (auto wrong = wrong_clients(what); !wrong.empty())
    return wrong;
  make_canonical(what);
  const bool pattern = is_pattern(what.as);
  const auto* const before = find(what);
  const bool known = before != nullptr;
  if (!known && size_ >= how_.bans_max)
    return "there are " + std::to_string(size_)
           + " bans, which is the limit: remove some, or ban a network or a "
             "pattern in their place";
  if (!known && pattern
      && client_patterns_.size() + user_patterns_.size() >= how_.patterns_max)
    return "there are " + std::to_string(how_.patterns_max)
           + " bans by regular expression, which is the limit: join some "
             "with |";
  if (known)
    erase(shared_ban{*before});
  const auto added = std::make_shared<const ban>(std::move(what));
  if (pattern) {
    patterns(added->as).push_back(added);
    (added->as == ban_kind::clientid_re ? client_compiled_ : user_compiled_)
      .reset();
  } else {
    const auto hash = hash_of(added->as, added->who);
    auto& items = own(hash).items;
    items.insert(position(items, hash), {hash, added});
    count_network(*added, true);
  }
  if (added->until_ms != ban::never)
    ending_.insert(added);
  ++size_;
  return {};
}

bool ban_table::remove(ban_kind as, std::string_view who) {
  const auto name = canonical(as, who);
  const auto one = [&]() -> const shared_ban* {
    if (as != ban_kind::clientid) {
      ban like;
      like.as = as;
      like.who = name;
      return find(like);
    }
    const auto hash = hash_of(as, name);
    return find_in(shards_[hash % detail::ban_shards].get(), hash,
                   [&](const ban& x) { return x.as == as && x.who == name; });
  };
  bool any = false;
  while (const auto* const found = one()) {
    erase(shared_ban{*found});
    any = true;
  }
  return any;
}

void ban_table::erase(const shared_ban& which) {
  ending_.erase(which);
  if (is_pattern(which->as)) {
    auto& in = patterns(which->as);
    in.erase(std::find(in.begin(), in.end(), which));
    (which->as == ban_kind::clientid_re ? client_compiled_ : user_compiled_)
      .reset();
  } else {
    const auto hash = hash_of(which->as, which->who);
    auto& items = own(hash).items;
    items.erase(
      std::find_if(position(items, hash), items.end(),
                   [&which](const auto& item) { return item.what == which; }));
    count_network(*which, false);
  }
  --size_;
}

std::vector<shared_ban> ban_table::expire(std::int64_t now_ms) {
  std::vector<shared_ban> over;
  while (!ending_.empty() && !(*ending_.begin())->in_force(now_ms)) {
    over.push_back(*ending_.begin());
    erase(over.back());
  }
  return over;
}

std::shared_ptr<const ban_list> ban_table::snapshot() {
  const auto compiled = [](const auto& bans, auto& into) {
    if (!into && !bans.empty())
      into = std::make_shared<const detail::ban_patterns>(bans);
    return into;
  };
  auto made = std::make_shared<ban_list>();
  made->size_ = size_;
  std::copy(shards_.begin(), shards_.end(), made->shards_.begin());
  made->prefixes_ = prefixes_;
  made->client_patterns_ = compiled(client_patterns_, client_compiled_);
  made->user_patterns_ = compiled(user_patterns_, user_compiled_);
  ++epoch_; // what the list has is not changed any more
  return made;
}

} // namespace troupe::auth
