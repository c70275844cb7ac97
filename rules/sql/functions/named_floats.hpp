// Floats of binary formats, which may be what no value holds.
#pragma once

#include "rules/sql/value.hpp"

#include <cmath>
#include <optional>

namespace troupe::rules::sql {

/// One broken sensor should not cost the other metrics of its message.
inline value float_or_name(double x) {
  if (std::isfinite(x))
    return value::floating(x);
  return value::text(std::isnan(x) ? "nan" : x > 0 ? "infinity" : "-infinity");
}

/// Undoes `float_or_name`; nullopt: it is neither.
inline std::optional<double> float_in(value x) {
  if (x.is_number())
    return x.as_floating();
  for (const double named : {double{NAN}, HUGE_VAL, -HUGE_VAL})
    if (x.is_text() && x.as_text() == float_or_name(named).as_text())
      return named;
  return std::nullopt;
}

/// Likewise; nullopt also for a number that is too large for 32 bits.
inline std::optional<float> float32_in(value x) {
  const auto wide = float_in(x);
  if (!wide || (x.is_number() && std::isinf(static_cast<float>(*wide))))
    return std::nullopt;
  return static_cast<float>(*wide);
}

} // namespace troupe::rules::sql
