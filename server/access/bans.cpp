#include "server/access/bans.hpp"

#include "actors/routing/metadata/cluster_versions.hpp"
#include "actors/routing/origins.hpp"
#include "actors/shards/shared_state.hpp"
#include "auth/address.hpp"
#include "auth/ban_file.hpp"
#include "auth/lockout_name.hpp"
#include "base/secrets.hpp"
#include "base/text_file.hpp"
#include "base/wall_time.hpp"
#include "base/whole_file.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <unordered_set>

namespace troupe::server {

namespace {

constexpr std::uint64_t largest_file = std::uint64_t{1} << 30;
constexpr std::chrono::minutes look_after{1};
constexpr std::size_t spare_lines = 1'000;

/// A crash may leave zeros or half a character at the end of the node's own
/// file. One zero takes their place, from which `read_bans` knows of the crash.
base::decoded_text read_own_bans(const std::filesystem::path& file) {
  auto bytes = base::read_whole_file(file, largest_file);
  if (auto whole = base::decode_text(bytes))
    return std::move(*whole);
  while (!bytes.empty() && static_cast<signed char>(bytes.back()) <= 0)
    bytes.pop_back();
  auto rest = base::decode_text(std::move(bytes));
  if (!rest)
    throw std::runtime_error(file.string() + ": " + rest.error().message);
  rest->text += '\0';
  return std::move(*rest);
}

} // namespace

listed_bans read_bans_file(const std::string& file) try {
  const auto text = base::read_text_file(file, largest_file);
  auth::ban_table parsed{auth::ban_table::options{}};
  const auto read = auth::read_bans(text, file, base::wall_ms(), parsed);
  if (!read.problems.empty())
    throw std::runtime_error(read.problems.front().where + ": "
                             + read.problems.front().text);
  if (read.cut_off || read.lines == 0)
    throw std::runtime_error(
      file
      + ": is empty or incomplete; copy it again, or remove auth.bans_file");
  return {parsed.snapshot(), base::to_hex(base::view(base::sha256(text)))};
} catch (const std::filesystem::filesystem_error& e) {
  throw std::runtime_error(file + ": cannot be read: " + e.code().message());
}

bans::bans(std::filesystem::path file, log_writer& log,
           boost::asio::io_context& control)
  : file_(std::move(file)),
    log_(log),
    control_(control),
    timer_(control) {}

void bans::load(actors::admission& into) {
  table_ = &into;
  written_ = into.bans();
  if (!std::filesystem::exists(file_))
    return;
  auth::ban_reading read;
  try {
    const auto saved = read_own_bans(file_);
    into.load([&](auth::ban_table& to) {
      read = auth::read_bans(saved.text, file_.string(), base::wall_ms(), to);
    });
    read.can_grow = read.can_grow && saved.encoding == "utf-8";
  } catch (const std::filesystem::filesystem_error& e) {
    throw std::runtime_error(e.what());
  }
  std::string all;
  for (const auto& x : read.problems)
    all += (all.empty() ? "" : "\n") + x.where + ": " + x.text;
  if (!all.empty())
    throw std::runtime_error(all);
  if (read.cut_off)
    log_.warning("bans", file_.string()
                           + ": ignored the last line, which a crash cut off "
                             "before the ban was confirmed");
  written_ = into.bans();
  lines_ = read.lines;
  write_whole_ = !read.can_grow;
}

void bans::share(actors::shared_state& node) {
  node_ = &node;
  shared_.emplace(node.records, *table_, log_, control_);
  shared_->watch();
}

void bans::hand_over() {
  if (shared_)
    shared_->take_over(file_);
}

void bans::add_file(const std::string& file, actors::shared_state& node) {
  const auto listed = read_bans_file(file);
  const actors::text_table applied{node.records, "applied-bans/"};
  if (applied.contains(listed.digest))
    return;
  // This node enforces them even if they cannot be stored now.
  std::vector<auth::ban> added;
  std::string problem;
  table_->load([&](auth::ban_table& to) {
    listed.in_force->for_each([&](const auth::ban& one) {
      const auto* known = to.get(one.as, one.who);
      if (problem.empty()
          && (known == nullptr || known->until_ms < one.until_ms))
        problem = to.add(added.emplace_back(one));
    });
  });
  if (!problem.empty())
    throw std::runtime_error(file + ": " + problem);
  if (shared_)
    for (const auto& one : added)
      shared_->add(one);
  if (!write().empty()
      || !applied.put(listed.digest, "true", actors::any_revision))
    log_.warning("bans",
                 "the bans of " + file
                   + " are in force, and are added again at the next start");
}

std::string bans::add(const auth::ban& what) {
  return shared_ ? shared_->add(what) : table_->ban(what);
}

bool bans::remove(auth::ban_kind as, const std::string& who) {
  return shared_ ? shared_->remove(as, who) : table_->unban(as, who);
}

void bans::remove(const auth::ban& like) {
  if (shared_)
    shared_->remove(like);
  else
    table_->load([&](auth::ban_table& from) { from.remove(like); });
}

bool bans::unlock(const std::optional<net::endpoint>& address,
                  std::optional<std::string_view> user_name) {
  const auto lift = [&](std::optional<std::string_view> name) {
    const bool here =
      table_->unlock(address, name, std::chrono::steady_clock::now());
    const bool there =
      shared_ && address && shared_->unlock(auth::host_of(*address), name);
    return here || there;
  };
  const bool of_backend =
    user_name && lift(auth::backend_lockout_name(*user_name));
  const bool of_device =
    user_name && lift(auth::device_lockout_name(*user_name));
  const bool of_client_id =
    user_name && lift(auth::client_id_lockout_name(*user_name));
  return lift(user_name) || of_backend || of_device || of_client_id;
}

void bans::changed() {
  if (shared_)
    return; // the change came from there
  boost::asio::post(control_, [this] {
    if (std::exchange(due_, true))
      return;
    // What changes meanwhile is written with it.
    boost::asio::post(control_, [this] { save(); });
  });
}

void bans::save() {
  if (!due_)
    return;
  if (const auto why = write(); !why.empty())
    log_.error("bans",
               "the bans are in force, but will be lost at a restart: " + why);
}

std::string bans::write() {
  if (shared_)
    return shared_->commit();
  due_ = false;
  const auto now = table_->bans();
  const auto changes = auth::changes_between(*written_, *now);
  const auto added = changes.removed.size() + changes.added.size();
  if (!write_whole_ && added == 0)
    return {};
  const auto before = std::exchange(written_, now); // `changes` borrows of it
  // Lines that say nothing any more are at most as many as the others.
  if (!write_whole_ && lines_ + added <= 2 * now->size() + spare_lines
      && append(changes)) {
    lines_ += added;
    return {};
  }
  write_whole_ = true; // until that has been done
  try {
    base::replace_file(file_, auth::to_text(*now));
  } catch (const std::filesystem::filesystem_error& e) {
    return e.what();
  }
  lines_ = now->size();
  write_whole_ = false;
  return {};
}

bool bans::append(const auth::ban_changes& changes) {
  // A ban that replaces another one needs no deletion: if its own line does not
  // reach the disk, the old one has to stay in force.
  std::unordered_set<std::string> replaced;
  for (const auto& x : changes.added)
    replaced.insert(auth::to_deletion(*x));
  std::string text;
  for (const auto& x : changes.removed)
    if (const auto line = auth::to_deletion(*x); !replaced.contains(line))
      text += line;
  for (const auto& x : changes.added)
    text += auth::to_text(*x);
  try {
    base::append_to_file(file_, text);
  } catch (const std::filesystem::filesystem_error&) {
    return false; // somebody took the file away, or a part of it is there
  }
  return true;
}

void bans::watch() {
  timer_.expires_after(look_after);
  timer_.async_wait([this](const boost::system::error_code& error) {
    if (error)
      return;
    table_->expire(base::wall_ms());
    if (shared_) // One clock that is ahead must not lift bans on all nodes.
      shared_->expire(std::min(
        base::wall_ms(),
        actors::shard_ms(*node_,
                         node_->message_clock.at(node_->options.world.now()))));
    watch();
  });
}

void bans::stop() {
  timer_.cancel();
  save();
}

} // namespace troupe::server
