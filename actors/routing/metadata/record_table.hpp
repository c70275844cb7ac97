#pragma once
// The records of the cluster metadata whose keys have one prefix.

#include "base/result.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

class record_board;

/// A write that expects this revision replaces whatever is stored. One that
/// expects 0 requires that there is no record.
inline constexpr std::uint64_t any_revision = ~std::uint64_t{0};

template <class T>
struct named_record {
  std::string name;
  T value;
  std::uint64_t revision = 0;
};

/// A record's new text, or nullopt for its removal. A watcher gets the revision
/// after the change, and `put_all` takes the revision that it expects.
using record_update = named_record<std::optional<std::string>>;

/// Whether a write changed nothing because the record had another revision.
bool is_outdated(const base::result<void>& written);

/// A thread-safe view of records as text. A name is the rest of a key after the
/// prefix, so a single record is a table with the empty name. Reads see this
/// node's copy, which may lag behind those of other nodes.
///
/// A write fails with `unavailable` if no majority confirms it in time, and may
/// then still take effect. If the revision is not the expected one, it fails
/// with `exists` (none was expected), `not_found` (there is none) or
/// `conflict`. It throws as `record_board::put` does.
class text_table {
public:
  using write_handler = std::function<void(base::result<std::uint64_t>)>;

  /// Both parameters outlive the table.
  text_table(record_board& board, std::string_view prefix)
    : board_(&board),
      prefix_(prefix) {}

  /// @param revision  receives the record's revision, or 0 if there is none.
  std::optional<std::string> find(std::string_view name,
                                  std::uint64_t* revision = nullptr) const;
  bool contains(std::string_view name) const;
  std::size_t size() const;
  /// The records whose names begin with `start`, sorted by name.
  std::vector<named_record<std::string>> all(std::string_view start = {}) const;

  /// Reports each record and then each change, until the node has ended. The
  /// handler runs on a reactor, so it must not block. It may outlive the table.
  void watch(std::function<void(record_update)> handler) const;
  /// Writes or erases without waiting.
  /// @param done  gets the new revision on a reactor; may be empty.
  void propose(std::string_view name, std::optional<std::string> text,
               std::uint64_t expected, write_handler done = {}) const;

  // These block until this node has applied the change, so no reactor may call
  // them.

  /// @param revision  receives the new revision after a success.
  base::result<void> put(std::string_view name, std::optional<std::string> text,
                         std::uint64_t expected,
                         std::uint64_t* revision = nullptr) const;
  base::result<void> erase(std::string_view name, std::uint64_t expected) const;
  /// Makes the changes in order, and waits only once for each 1,000. An
  /// outdated change does not stop the others, and makes the result `conflict`.
  base::result<void> put_all(std::vector<record_update> changes) const;

private:
  std::string key_of(std::string_view name) const;

  record_board* board_;
  std::string_view prefix_;
};

/// A `text_table` of values. `find` and `all` leave out unreadable records.
template <class T>
class record_table : private text_table {
public:
  using decoder = std::optional<T> (*)(std::string_view name,
                                       std::string_view text);
  using encoder = std::string (*)(const T&);

  record_table(record_board& board, std::string_view prefix, decoder decode,
               encoder encode)
    : text_table(board, prefix),
      decode_(decode),
      encode_(encode) {}

  using text_table::contains;
  using text_table::erase;
  using text_table::size;
  using text_table::watch;
  const text_table& texts() const { return *this; }

  std::optional<T> find(std::string_view name,
                        std::uint64_t* revision = nullptr) const {
    const auto text = text_table::find(name, revision);
    return text ? decode_(name, *text) : std::nullopt;
  }

  std::vector<named_record<T>> all(std::string_view start = {}) const {
    std::vector<named_record<T>> found;
    for (auto& row : text_table::all(start))
      if (auto value = decode_(row.name, row.value))
        found.push_back({std::move(row.name), std::move(*value), row.revision});
    return found;
  }

  base::result<void> put(std::string_view name, const T& value,
                         std::uint64_t expected,
                         std::uint64_t* revision = nullptr) const {
    return text_table::put(name, encode_(value), expected, revision);
  }

  /// Reads, edits and writes a record, and repeats that if another writer was
  /// faster. `edit` takes a `std::optional<T>&`, which it empties to erase the
  /// record, and returns a `base::result<void>`, whose error ends the change.
  /// @returns the value that was written.
  template <class Edit>
  base::result<std::optional<T>> change(std::string_view name,
                                        const Edit& edit) const {
    for (;;) {
      std::uint64_t revision = 0;
      auto value = find(name, &revision);
      if (const base::result<void> edited = edit(value); !edited)
        return edited.error();
      const auto written =
        value ? put(name, *value, revision) : erase(name, revision);
      if (written)
        return value;
      if (!is_outdated(written))
        return written.error();
    }
  }

private:
  decoder decode_;
  encoder encode_;
};

} // namespace troupe::actors
