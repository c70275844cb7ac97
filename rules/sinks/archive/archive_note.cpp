#include "rules/sinks/archive/archive_note.hpp"

#include "rules/sinks/losses/delivery_notes.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/json/value_from.hpp>
#include <boost/json/value_to.hpp>

#include <type_traits>
#include <utility>

namespace troupe::rules::sinks {
namespace {

void for_each_field(archive_note& note, const auto& visit) {
  visit("first", note.range.first);
  visit("last", note.range.last);
  visit("messages", note.range.messages);
  visit("timestamp_ms", note.range.timestamp_ms);
  visit("due_ms", note.range.due_ms);
  visit("bucket", note.bucket);
  visit("key", note.key);
  visit("upload", note.upload);
  visit("given_up", note.given_up);
}

} // namespace

const std::string& archive_context::writer() const {
  return plan.action->lineage.writers_of(0, 0).back();
}

base::result<shard_port::page>
archive_context::read(shard_port::place from) const {
  constexpr std::size_t page_size = 2'000;
  auto pages = port.read(holder, {&from, 1}, page_size, stop);
  if (pages.empty())
    return base::error{base::error_kind::unavailable,
                       "shard " + std::to_string(from.shard)
                         + " does not answer"};
  return std::move(pages.front());
}

archive_note archive_note::load(const archive_context& context,
                                std::uint16_t shard) {
  const auto stored = context.port.notes()->archive(context.plan.id, shard);
  archive_note note{shard, stored.revision};
  if (stored.value.empty())
    return note;
  const auto fields = boost::json::parse(stored.value);
  // A recovery may take the metadata and the shard from different moments.
  if (fields.at("writer").as_string() == context.writer())
    for_each_field(note, [&](const char* name, auto& field) {
      field = boost::json::value_to<std::remove_cvref_t<decltype(field)>>(
        fields.at(name));
    });
  return note;
}

base::result<void> archive_note::save(const archive_context& context) {
  // With the revision, each write differs, and so ends the attempts of others.
  boost::json::object fields{{"writer", context.writer()},
                             {"replaces", revision}};
  for_each_field(*this, [&](const char* name, const auto& field) {
    fields[name] = boost::json::value_from(field);
  });
  const auto saved = context.port.notes()->put_archive(
    context.plan.id, shard, {revision, boost::json::serialize(fields)},
    context.stop);
  if (!saved)
    return base::error{base::error_kind::conflict,
                       "the cluster has not confirmed the archive's position "
                       "in shard "
                         + std::to_string(shard)};
  revision = *saved;
  return {};
}

base::result<void> archive_note::conclude(const archive_context& context) {
  *this = {shard, revision, range};
  return save(context).transform(
    [&] { context.port.advance(context.holder, shard, range.last); });
}

base::error storage_error(const connectors::s3_client& client,
                          base::error error) {
  if (error.kind != base::error_kind::not_found && !client.refusal().empty())
    error.kind = base::error_kind::forbidden;
  return error;
}

} // namespace troupe::rules::sinks
