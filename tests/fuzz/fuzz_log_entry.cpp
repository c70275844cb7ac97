// Entries of the replicated log: any bytes are refused or are an entry, which
// can be written again and then read as what it was.

#include "tests/shard/codec_support.hpp"

#include <cstdio>
#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data,
                                      std::size_t size) {
  using namespace troupe;
  shard::log_entry first;
  try {
    first = shard::decode_entry({data, size}, test::record_times);
  } catch (const shard::record_error&) {
    return 0;
  }
  try {
    const auto bytes = shard::encode_entry(first, test::record_times);
    const auto second =
      shard::decode_entry(test::as_bytes(bytes), test::record_times);
    if (shard::encode_entry(second, test::record_times) != bytes
        || second.commands.size() != first.commands.size()) {
      std::fputs("the entry is another one when it is read again\n", stderr);
      std::abort();
    }
  } catch (const shard::record_error& e) {
    std::fprintf(stderr, "what was read is refused: %s\n", e.what());
    std::abort();
  }
  return 0;
}
