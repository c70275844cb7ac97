#include "admin/operations/audit_log.hpp"

#include "base/text_file.hpp"
#include "base/whole_file.hpp"
#include "protocol/safe_text.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <string_view>

namespace troupe::admin {

namespace json = boost::json;

namespace {

constexpr std::size_t value_max = 4'096; ///< bytes of what is noted as text

bool is_secret(std::string_view name) {
  constexpr std::array<std::string_view, 4> parts{"secret", "password", "pwd",
                                                  "token"};
  return std::any_of(parts.begin(), parts.end(), [&](std::string_view x) {
    return name.find(x) != std::string_view::npos;
  });
}

} // namespace

audit_log::audit_log(std::filesystem::path file) : file_(std::move(file)) {
  std::error_code error;
  size_ = std::filesystem::file_size(file_, error);
  if (error) {
    size_ = 0;
    return;
  }
  std::string text;
  try {
    text = base::read_text_file(file_, 2 * file_max);
  } catch (const std::exception&) {
    return; // what is added goes on, and says what is wrong with it
  }
  for (std::string_view rest = text; !rest.empty();) {
    const auto end = rest.find('\n');
    if (end == std::string_view::npos)
      break; // cut off by a crash
    all_.emplace_back(rest.substr(0, end));
    if (all_.size() > listed_max)
      all_.pop_front();
    rest.remove_prefix(end + 1);
  }
}

std::string audit_log::add(json::object&& change) {
  auto line = json::serialize(change);
  const std::lock_guard lock(mutex_);
  std::string why;
  try {
    std::error_code error;
    if (size_ > file_max) {
      auto before = file_;
      before += ".1";
      std::filesystem::rename(file_, before, error);
      size_ = 0;
    }
    if (size_ == 0)
      base::replace_file(file_, line + '\n');
    else
      base::append_to_file(file_, line + '\n');
    size_ += line.size() + 1;
  } catch (const std::filesystem::filesystem_error& e) {
    why = e.what();
  }
  all_.push_back(std::move(line));
  if (all_.size() > listed_max)
    all_.pop_front();
  return why;
}

json::array audit_log::latest(std::size_t most) const {
  json::array rows;
  const std::lock_guard lock(mutex_);
  for (auto at = all_.rbegin(); at != all_.rend() && rows.size() < most; ++at) {
    boost::system::error_code error;
    if (auto x = json::parse(*at, error); !error)
      rows.push_back(std::move(x));
  }
  return rows;
}

json::value without_secrets(const json::value& x) {
  if (const auto* all = x.if_array()) {
    json::array made;
    for (const auto& one : *all) {
      if (made.size() == 100)
        break;
      made.push_back(without_secrets(one));
    }
    return made;
  }
  if (const auto* all = x.if_object()) {
    json::object made;
    for (const auto& one : *all)
      made[one.key()] = is_secret({one.key().data(), one.key().size()})
                          ? json::value("******")
                          : without_secrets(one.value());
    return made;
  }
  if (const auto* text = x.if_string();
      text != nullptr && text->size() > value_max)
    return json::value(protocol::shortened(*text, value_max));
  return x;
}

} // namespace troupe::admin
