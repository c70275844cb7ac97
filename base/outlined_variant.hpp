#pragma once
// A large variant whose copies, moves and destructor are compiled only once.

#include <variant>

namespace troupe::base {

/// Each special member of a std::variant instantiates a number of functions
/// that grows with the square of its alternatives, in every source that uses
/// it. Declare `extern template class` for this one beside its alias, and
/// instantiate it in one source.
template <class Variant>
class outlined_variant : public Variant {
public:
  using Variant::Variant;
  using Variant::operator=;

  outlined_variant();
  outlined_variant(const outlined_variant&);
  outlined_variant(outlined_variant&&) noexcept;
  outlined_variant& operator=(const outlined_variant&);
  outlined_variant& operator=(outlined_variant&&) noexcept;
  ~outlined_variant();
};

template <class Variant>
outlined_variant<Variant>::outlined_variant() = default;
template <class Variant>
outlined_variant<Variant>::outlined_variant(const outlined_variant&) = default;
template <class Variant>
outlined_variant<Variant>::outlined_variant(outlined_variant&&) noexcept =
  default;
template <class Variant>
outlined_variant<Variant>&
outlined_variant<Variant>::operator=(const outlined_variant&) = default;
template <class Variant>
outlined_variant<Variant>&
outlined_variant<Variant>::operator=(outlined_variant&&) noexcept = default;
template <class Variant>
outlined_variant<Variant>::~outlined_variant() = default;

} // namespace troupe::base
