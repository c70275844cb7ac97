#include "server/settings/shard_layout.hpp"

#include "cluster/links/setting_list.hpp"
#include "config/load.hpp"
#include "config/text.hpp"
#include "protocol/safe_text.hpp"
#include "storage/data_format.hpp"
#include "storage/error.hpp"

#include <cassert>
#include <sstream>
#include <stdexcept>

namespace troupe::server {

namespace {

constexpr std::string_view split_line_prefix = "the split's ";

} // namespace

shard_layout shard_layout::configured(const config::shards& settings) {
  return {settings.count, settings.topic_keys.texts};
}

shard_layout shard_layout::stored(const std::filesystem::path& directory) {
  const auto format = storage::data_format::read(directory);
  return {format.shards, format.topic_keys, format.was_split};
}

shard_layout shard_layout::from_handshake(std::string_view settings) {
  config::sources lines{"the handshake of a node", std::string{}, {}, {}};
  bool is_split = false;
  std::istringstream in{std::string{settings}};
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with(split_line_prefix)) {
      is_split = true;
      line.erase(0, split_line_prefix.size());
    }
    if (line.starts_with("shards.count ")
        || line.starts_with("shards.topic_keys "))
      lines.text->append(line).push_back('\n');
  }
  const auto read = config::load(lines);
  if (const auto* problems = std::get_if<std::vector<config::problem>>(&read))
    throw std::runtime_error{
      protocol::printable(config::to_string(problems->front()))};
  auto layout = configured(std::get<config::loaded>(read).values.shards);
  layout.was_split = is_split;
  return layout;
}

std::string shard_layout::handshake_lines(bool has_data) const {
  assert(count != 0 || !has_data);
  const std::string prefix{was_split ? split_line_prefix : std::string_view{}};
  std::string lines;
  if (count != 0)
    cluster::links::add_setting(lines, prefix + "shards.count",
                                std::to_string(count));
  if (has_data || !topic_keys.empty())
    cluster::links::add_setting(lines, prefix + "shards.topic_keys",
                                config::print(config::text_list{topic_keys}));
  return lines;
}

shard_layout shard_layout::completed_by(const shard_layout& found) const {
  if (!found.was_split)
    return {count != 0 ? count : found.count,
            topic_keys.empty() ? found.topic_keys : topic_keys};
  if (count > 1 && count != found.count)
    throw storage::storage_error{
      "the data was split into " + std::to_string(found.count)
      + " shards, and shards.count is " + std::to_string(count)
      + ": remove that setting"};
  return found;
}

void shard_layout::store(const std::filesystem::path& directory) const {
  auto format = storage::data_format::read(directory);
  assert(count != 0 && !format.member);
  format.shards = count;
  format.topic_keys = topic_keys;
  format.was_split = was_split;
  format.version = storage::data_format::initial;
  format.write(directory);
}

void shard_layout::apply_to(actors::node_options& options) const {
  assert(count != 0);
  options.actors.shards = count;
  options.actors.topic_keys = protocol::topic_keys{topic_keys};
}

shard_layout starting_layout(const config::settings& settings) {
  const auto wanted = shard_layout::configured(settings.shards);
  if (settings.storage.enable
      && storage::data_format::exists(settings.node.data_dir))
    return wanted.completed_by(shard_layout::stored(settings.node.data_dir));
  return wanted.completed_by({default_shard_count});
}

std::string outdated_shard_settings(const config::shards& settings,
                                    const shard_layout& layout) {
  const auto& keys = settings.topic_keys.texts;
  std::string names;
  if (settings.count != 0 && settings.count != layout.count)
    names = "shards.count";
  if (!keys.empty() && keys != layout.topic_keys)
    names += names.empty() ? "shards.topic_keys" : " and shards.topic_keys";
  if (names.empty())
    return names;
  return "the data was split into " + std::to_string(layout.count)
         + " shards with the topic keys "
         + storage::print_topic_keys(layout.topic_keys) + ", which overrides "
         + names + ": remove that from the configuration";
}

} // namespace troupe::server
