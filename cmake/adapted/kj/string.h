// Cap'n Proto 0.9 expects the compiler to reverse the operands of StringPtr's
// operator==. The standard forbids that for a class that has an operator!=, so
// <capnp/blob.h> does not compile without these two.

#pragma once

#include_next <kj/string.h>

namespace kj {

inline bool operator==(const char* left, const StringPtr& right) {
  return right == StringPtr(left);
}

inline bool operator!=(const char* left, const StringPtr& right) {
  return right != StringPtr(left);
}

} // namespace kj
