#include "actors/shards/heap_walks.hpp"

#include "actors/shards/reactor.hpp"
#include "actors/shards/shared_state.hpp"

#include <chrono>
#include <malloc.h>
#include <sys/resource.h>
#include <thread>

namespace troupe::actors {

namespace {

std::uint64_t traffic_of(const shared_state& node) {
  std::uint64_t sum = 0;
  for (const auto& one : node.reactors) {
    const auto& counts = one->numbers();
    sum += counts.publish_received.load() + counts.publish_sent.load()
           + counts.connect_received.load() + counts.shard_messages.load();
  }
  return sum;
}

bool may_walk_heap(const shared_state& node, std::chrono::milliseconds quiet) {
  constexpr long small_process_kib = 128 << 10;
  constexpr std::chrono::milliseconds step{5};
  if (rusage used{}; ::getrusage(RUSAGE_SELF, &used) == 0
                     && used.ru_maxrss < small_process_kib)
    return true;
  const auto before = traffic_of(node);
  for (; quiet.count() > 0 && traffic_of(node) == before; quiet -= step)
    std::this_thread::sleep_for(step);
  return traffic_of(node) == before;
}

} // namespace

std::optional<std::uint64_t> measure_heap(const shared_state& node) {
  if (!may_walk_heap(node, std::chrono::milliseconds{50}))
    return std::nullopt;
  const auto heap = ::mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

void return_memory(const shared_state& node) {
  constexpr std::size_t enough = std::size_t{64} << 20;
  if (node.options.world.drive // A simulation must not wait for real time.
      || !may_walk_heap(node, std::chrono::milliseconds{250}))
    return;
  if (const auto heap = ::mallinfo2();
      heap.fordblks > enough && heap.fordblks > heap.uordblks / 4)
    ::malloc_trim(0);
}

} // namespace troupe::actors
