#pragma once
// A sorted map for millions of short, similar texts.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::base {

/// Keeps its entries in compressed blocks of about 8 KB, which copies of the
/// map share. A lookup or a change costs one block, and changes in the order of
/// the keys cost least. Not thread-safe, but each copy may have its own thread.
class packed_map {
public:
  struct entry {
    std::string_view key;
    std::uint64_t revision = 0;
    std::string_view value;
  };
  /// Nodes send each other these; docs/formats/versions.md has the layout.
  struct block {
    std::string first_key;
    std::string bytes;
  };
  using block_list = std::vector<std::shared_ptr<const block>>;

  /// Reads the entries in order. The map must not change meanwhile.
  /// @throws std::runtime_error  a block is damaged.
  class cursor {
  public:
    /// Begins at the first key that is not less than `from`.
    explicit cursor(const packed_map& map, std::string_view from = {});
    cursor(const cursor&) = delete;
    cursor& operator=(const cursor&) = delete;
    ~cursor() = default;

    /// False at the end.
    explicit operator bool() const noexcept { return entry_.has_value(); }
    bool is_at(std::string_view key) const {
      return entry_ && entry_->key == key;
    }
    bool is_in(std::string_view prefix) const {
      return entry_ && entry_->key.starts_with(prefix);
    }
    /// The entry's texts are valid until `next`.
    const entry* operator->() const { return &entry_.value(); }
    void next();

  private:
    const block_list& blocks_;
    std::size_t next_block_;
    std::string text_;
    std::string_view rest_; ///< of `text_`
    std::optional<entry> entry_;
  };

  void put(const entry& added);
  void erase(std::string_view key);

  const block_list& blocks() const noexcept { return blocks_; }
  /// Adds a block of another map, whose keys follow all that are here.
  void append(block next);

private:
  /// @param encoded  the key's new entry; empty for none.
  void replace(std::string_view key, std::string_view encoded);
  void close_open_block();

  block_list blocks_;
  /// The block that changed last stays uncompressed until another one changes.
  std::optional<std::size_t> open_;
};

} // namespace troupe::base
