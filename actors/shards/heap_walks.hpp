#pragma once
// Measures and trims the heap, but only while that delays no message.

#include <cstdint>
#include <optional>

namespace troupe::actors {

struct shared_state;

// glibc walks all free blocks for both, and meanwhile stops each thread that
// allocates, for up to 100 ms in a large heap. Both functions therefore wait a
// moment, and do nothing if a message or a CONNECT arrives in it. Any thread
// but reactors.

/// The bytes that are allocated and not freed; nothing if the node is busy.
std::optional<std::uint64_t> measure_heap(const shared_state& node);
/// Gives the system the memory that was freed in many places, if it is much.
void return_memory(const shared_state& node);

} // namespace troupe::actors
