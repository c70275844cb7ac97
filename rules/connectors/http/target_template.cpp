#include "rules/connectors/http/target_template.hpp"

namespace troupe::rules::connectors {
namespace {

constexpr std::size_t target_max = 8'000; // what RFC 9110, 4.1, has all take

std::pair<std::string_view, std::string_view>
path_and_query(std::string_view target) {
  const auto path = target.substr(0, target.find('?'));
  return {path, target.substr(std::min(target.size(), path.size() + 1))};
}

std::string joined_target(const url& base, std::string_view more) {
  auto [path, query] = path_and_query(more);
  auto target = base.path;
  if (target.empty() || (!path.empty() && !target.ends_with('/')))
    target += '/';
  target += path.substr(path.starts_with('/') ? 1 : 0);
  if (!base.query.empty())
    target += "?" + base.query;
  if (!query.empty())
    target.append(base.query.empty() ? "?" : "&").append(query);
  return target;
}

} // namespace

target_template::target_template(const url& base, std::string_view more) {
  const auto target = joined_target(base, more);
  if (has_dot_segment(target))
    throw bad_setting{"url, parameters.path: must have no segment . or .."};
  pieces_ = parse_template(target, "url with parameters.path").pieces();
  for (auto& piece : pieces_)
    if (!piece.is_placeholder)
      piece.text = percent_encoded(piece.text, "%/?:@!$&'()*+,;=");
}

std::string target_template::render(sql::value output,
                                    sql::arena& memory) const {
  if (pieces_.size() == 1)
    return pieces_.front().text;
  std::string target;
  for (const auto& piece : pieces_)
    target += piece.is_placeholder ? percent_encoded(
                sql::to_text(name_part_of(piece, "path", output, memory)))
                                   : piece.text;
  if (target.size() > target_max)
    throw unfit_output{"the path would have more than 8000 bytes"};
  if (has_dot_segment(target))
    throw unfit_output{"the path would have a segment . or .."};
  return target;
}

} // namespace troupe::rules::connectors
