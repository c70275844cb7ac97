#include "actors/backup/backup_messages.hpp"

#include "actors/backup/backup.capnp.h"
#include "base/compression.hpp"
#include "protocol/hash.hpp"
#include "shard/devices/device_wire.hpp"
#include "shard/wire_records.hpp"

#include <utility>

namespace troupe::actors {

namespace {

constexpr std::size_t backup_spare_words = 16;

} // namespace

std::uint64_t backup_checksum(const backup_reply& reply) noexcept {
  auto sum = protocol::hash64(reply.next_key, reply.rows.size());
  for (const auto& row : reply.rows)
    sum = protocol::hash64(row.value, protocol::hash64(row.key, sum));
  return sum;
}

void compress_rows(backup_reply& reply) {
  backup_reply inner{.life = reply.life, .rows = std::exchange(reply.rows, {})};
  reply.compressed_rows = base::compress(encode_backup_reply(inner));
  if (reply.compressed_rows.empty())
    reply.rows = std::move(inner.rows);
}

void decompress_rows(backup_reply& reply) try {
  if (const auto plain =
        base::decompress(std::exchange(reply.compressed_rows, {})))
    reply.rows = decode_backup_reply(shard::bytes_of(*plain)).rows;
} catch (const shard::record_error&) {
  reply.rows.clear();
}

std::string encode_backup_request(const backup_request& request) {
  shard::flat_builder built{backup_spare_words
                            + shard::data_words(request.first_key.size())};
  auto root = built.initRoot<backup_wire::Request>();
  root.setStep(static_cast<backup_wire::Step>(request.step));
  root.setLife(static_cast<std::uint32_t>(request.life));
  root.setId(request.id);
  root.setCapture(request.capture);
  root.setFamily(request.family);
  root.setFirstKey(shard::as_data(request.first_key));
  return built.take();
}

std::string encode_backup_reply(const backup_reply& reply) {
  auto words = backup_spare_words + shard::data_words(reply.error.size())
               + shard::data_words(reply.next_key.size())
               + shard::data_words(reply.compressed_rows.size())
               + shard::list_words<backup_wire::Reply::Row>(reply.rows);
  for (const auto& row : reply.rows)
    words +=
      shard::data_words(row.key.size()) + shard::data_words(row.value.size());
  shard::flat_builder built{words};
  auto root = built.initRoot<backup_wire::Reply>();
  root.setLife(static_cast<std::uint32_t>(reply.life));
  root.setId(reply.id);
  root.setError(shard::as_data(reply.error));
  root.setBytes(reply.bytes);
  auto rows = root.initRows(shard::size_of(reply.rows));
  for (unsigned i = 0; i < rows.size(); ++i) {
    rows[i].setKey(shard::as_data(reply.rows[i].key));
    rows[i].setValue(shard::as_data(reply.rows[i].value));
  }
  root.setNextKey(shard::as_data(reply.next_key));
  root.setChecksum(reply.checksum);
  if (!reply.compressed_rows.empty())
    root.setCompressedRows(shard::as_data(reply.compressed_rows));
  return built.take();
}

backup_request decode_backup_request(std::span<const std::uint8_t> bytes) {
  const shard::time_base no_times{shard::time_point{}, 0};
  return shard::read_record<backup_wire::Request>(
    bytes, no_times,
    [](backup_wire::Request::Reader from, const shard::source&) {
      if (from.getStep() > backup_wire::Step::RELEASE)
        throw shard::record_error{"a backup request has an unknown step"};
      if (from.getFamily() >= shard::row_family_names.size())
        throw shard::record_error{"a backup request names an unknown family"};
      return backup_request{static_cast<backup_step>(from.getStep()),
                            shard::read_life(from.getLife()),
                            from.getId(),
                            from.getCapture(),
                            from.getFamily(),
                            shard::string_of(from.getFirstKey())};
    });
}

backup_reply decode_backup_reply(std::span<const std::uint8_t> bytes) {
  const shard::time_base no_times{shard::time_point{}, 0};
  return shard::read_record<backup_wire::Reply>(
    bytes, no_times,
    [](backup_wire::Reply::Reader from, const shard::source& in) {
      backup_reply reply;
      reply.life = shard::read_life(from.getLife());
      reply.id = from.getId();
      reply.error = shard::chars_of(from.getError());
      reply.bytes = from.getBytes();
      reply.rows = shard::read_elements(from.getRows(), in, [](auto row) {
        return backup_row{shard::string_of(row.getKey()),
                          shard::string_of(row.getValue())};
      });
      reply.next_key = shard::chars_of(from.getNextKey());
      reply.checksum = from.getChecksum();
      reply.compressed_rows = shard::chars_of(from.getCompressedRows());
      return reply;
    });
}

} // namespace troupe::actors
