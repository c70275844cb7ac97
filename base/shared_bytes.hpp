#pragma once
// Bytes that several threads read without a copy for each.

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

namespace troupe::base {

/// A view that may share the ownership of its immutable bytes. It always covers
/// a whole buffer, so a small view never keeps a large buffer alive.
class shared_bytes : public std::span<const std::uint8_t> {
public:
  using view = std::span<const std::uint8_t>;

  /// Borrows the bytes.
  // NOLINTNEXTLINE(google-explicit-constructor): it is still only a view.
  shared_bytes(view borrowed = {}) noexcept : view(borrowed) {}

  static shared_bytes adopt(std::string&& bytes) {
    auto owner = std::make_shared<const std::string>(std::move(bytes));
    const view all{reinterpret_cast<const std::uint8_t*>(owner->data()),
                   owner->size()};
    return {all, std::move(owner)};
  }

  /// The same bytes with an owner. Only borrowed ones are copied, to an address
  /// at which Cap'n Proto can read them.
  shared_bytes kept() const {
    if (owner_ != nullptr)
      return *this;
    auto words =
      std::make_shared_for_overwrite<std::uint64_t[]>(size() / 8 + 1);
    auto* const copy = reinterpret_cast<std::uint8_t*>(words.get());
    std::copy(begin(), end(), copy);
    return {view{copy, size()}, std::move(words)};
  }

private:
  shared_bytes(view bytes, std::shared_ptr<const void> owner) noexcept
    : view(bytes),
      owner_(std::move(owner)) {}

  std::shared_ptr<const void> owner_;
};

} // namespace troupe::base
