#include "actors/routing/metadata/record_table.hpp"

#include "actors/routing/metadata/record_board.hpp"

#include <atomic>
#include <memory>

namespace troupe::actors {

static_assert(any_revision == shard::put_record_command::any);

namespace {

base::error failed_record_write(record_board::answer answer,
                                std::uint64_t expected) {
  using base::error_kind;
  if (answer.what == record_board::outcome::no_majority)
    return {error_kind::unavailable,
            "no majority of the cluster's nodes answers; the change may take "
            "effect when there is one"};
  return {expected == 0          ? error_kind::exists
          : answer.revision == 0 ? error_kind::not_found
                                 : error_kind::conflict,
          "another request has changed the object at the same time; try again"};
}

} // namespace

bool is_outdated(const base::result<void>& written) {
  return !written && written.error().kind != base::error_kind::unavailable;
}

std::string text_table::key_of(std::string_view name) const {
  return std::string{prefix_}.append(name);
}

std::optional<std::string> text_table::find(std::string_view name,
                                            std::uint64_t* revision) const {
  auto found = board_->find(key_of(name));
  if (revision != nullptr)
    *revision = found ? found->revision : 0;
  return found ? std::optional{std::move(found->value)} : std::nullopt;
}

bool text_table::contains(std::string_view name) const {
  return find(name).has_value();
}

std::size_t text_table::size() const {
  return board_->revisions(prefix_).size();
}

std::vector<named_record<std::string>>
text_table::all(std::string_view start) const {
  std::vector<named_record<std::string>> found;
  for (auto& [key, stored] : board_->all(key_of(start)))
    found.push_back(
      {key.substr(prefix_.size()), std::move(stored.value), stored.revision});
  return found;
}

void text_table::watch(std::function<void(record_update)> handler) const {
  board_->watch(std::string{prefix_},
                [skipped = prefix_.size(), handler = std::move(handler)](
                  const std::string& key, const record_board::record* now) {
                  if (now == nullptr)
                    handler({key.substr(skipped), std::nullopt, 0});
                  else
                    handler({key.substr(skipped), now->value, now->revision});
                });
}

void text_table::propose(std::string_view name, std::optional<std::string> text,
                         std::uint64_t expected, write_handler done) const {
  std::function<void(record_board::answer)> answered;
  if (done)
    answered = [expected, done = std::move(done)](record_board::answer answer) {
      if (answer.what == record_board::outcome::done)
        done(answer.revision);
      else
        done(failed_record_write(answer, expected));
    };
  board_->put(key_of(name), std::move(text), expected, std::move(answered));
}

base::result<void> text_table::put(std::string_view name,
                                   std::optional<std::string> text,
                                   std::uint64_t expected,
                                   std::uint64_t* revision) const {
  const auto answer =
    board_->put_and_wait(key_of(name), std::move(text), expected);
  if (answer.what != record_board::outcome::done)
    return failed_record_write(answer, expected);
  if (revision != nullptr)
    *revision = answer.revision;
  return {};
}

base::result<void> text_table::erase(std::string_view name,
                                     std::uint64_t expected) const {
  return put(name, std::nullopt, expected);
}

base::result<void>
text_table::put_all(std::vector<record_update> changes) const {
  constexpr std::size_t batch_size = 1'000;
  const auto refused = std::make_shared<std::atomic<bool>>(false);
  const write_handler note = [refused](const base::result<std::uint64_t>& one) {
    if (!one && one.error().kind != base::error_kind::unavailable)
      refused->store(true);
  };
  std::size_t count = 0;
  for (auto& change : changes) {
    auto [name, text, expected] = std::move(change);
    // The log keeps the order, so each answer confirms all earlier changes.
    if (++count % batch_size != 0 && count != changes.size())
      propose(name, std::move(text), expected,
              expected == any_revision ? write_handler{} : note);
    else if (auto last = put(name, std::move(text), expected);
             is_outdated(last))
      refused->store(true);
    else if (!last)
      return last;
  }
  if (refused->load())
    return base::error{base::error_kind::conflict,
                       "another request has changed one of the objects at the "
                       "same time; try again"};
  return {};
}

} // namespace troupe::actors
