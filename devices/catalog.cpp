#include "devices/catalog.hpp"

#include "protocol/safe_text.hpp"

#include <boost/json.hpp>

#include <optional>

namespace troupe::devices {

namespace {

/// The fields of a record. A missing one has its default.
class catalog_record {
public:
  explicit catalog_record(std::string_view record) {
    boost::system::error_code error;
    auto parsed = boost::json::parse(record, error);
    if (!error && parsed.is_object())
      fields_.emplace(std::move(parsed.get_object()));
  }

  bool is_readable() const noexcept { return fields_.has_value(); }
  std::string text(std::string_view key) const {
    const auto* value = find(key);
    const auto* found = value != nullptr ? value->if_string() : nullptr;
    return found != nullptr ? std::string(found->data(), found->size())
                            : std::string{};
  }
  bool flag(std::string_view key) const {
    const auto* value = find(key);
    return value != nullptr && value->is_bool() && value->get_bool();
  }
  std::uint32_t number(std::string_view key) const {
    const auto* value = find(key);
    boost::system::error_code error;
    return value != nullptr ? value->to_number<std::uint32_t>(error) : 0;
  }

private:
  const boost::json::value* find(std::string_view key) const {
    return fields_ ? fields_->if_contains(key) : nullptr;
  }

  std::optional<boost::json::object> fields_;
};

} // namespace

std::string_view name_of(secret_hash hash) noexcept {
  return hash == secret_hash::sm3 ? "sm3" : "sha256";
}

std::string kind_key(std::string_view name) {
  return std::string{kind_records}.append(name);
}

std::string group_key(std::string_view id) {
  return std::string{group_records}.append(id);
}

std::string to_record(const device_kind& kind) {
  boost::json::object fields;
  fields["description"] = kind.description;
  fields["acl"] = kind.acl;
  fields["reported_schema"] = kind.reported_schema;
  fields["desired_schema"] = kind.desired_schema;
  fields["missing_after_s"] = kind.missing_after_s;
  fields["signed_login"] = kind.signed_login;
  fields["secret_hash"] = std::string{name_of(kind.hash)};
  fields["enroll"] = kind.enroll;
  fields["enroll_group"] = kind.enroll_group;
  fields["enroll_unit"] = kind.enroll_unit;
  return boost::json::serialize(fields);
}

std::string to_record(const device_group& group) {
  boost::json::object fields;
  fields["name"] = group.name;
  fields["parent"] = group.parent;
  fields["tenant"] = group.tenant;
  return boost::json::serialize(fields);
}

device_kind kind_from_record(std::string_view name, std::uint64_t revision,
                             std::string_view record) {
  const catalog_record fields{record};
  device_kind kind;
  kind.name = name;
  kind.version = revision;
  kind.description = fields.text("description");
  kind.acl = fields.is_readable() ? fields.text("acl") : "unreadable";
  kind.reported_schema = fields.text("reported_schema");
  kind.desired_schema = fields.text("desired_schema");
  kind.missing_after_s = fields.number("missing_after_s");
  kind.signed_login = fields.flag("signed_login");
  kind.enroll = fields.flag("enroll");
  kind.enroll_group = fields.text("enroll_group");
  kind.enroll_unit = fields.text("enroll_unit");
  if (fields.text("secret_hash") == name_of(secret_hash::sm3))
    kind.hash = secret_hash::sm3;
  return kind;
}

device_group group_from_record(std::string_view id, std::uint64_t revision,
                               std::string_view record) {
  const catalog_record fields{record};
  return {std::string{id}, revision,
          fields.is_readable() ? fields.text("name") : std::string{id},
          fields.text("parent"), fields.text("tenant")};
}

base::result<void> check_group_name(std::string_view name) {
  if (!name.empty() && name.size() <= device_group::name_bytes_max
      && name.find('/') == std::string_view::npos && name.front() != ' '
      && name.back() != ' ' && protocol::printable(name) == name)
    return {};
  return base::error{
    base::error_kind::invalid,
    quoted_value(name) + " is not a valid name of a group: it has to have 1 to "
      + std::to_string(device_group::name_bytes_max)
      + " bytes, without '/', invisible characters or surrounding spaces"};
}

std::vector<std::string_view> names_in_path(std::string_view path) {
  std::vector<std::string_view> names;
  for (;;) {
    const auto end = path.find('/');
    names.push_back(path.substr(0, end));
    if (end == std::string_view::npos)
      return names;
    path.remove_prefix(end + 1);
  }
}

std::string quoted_value(std::string_view text) {
  return '"' + protocol::printable(protocol::shortened(text, 160)) + '"';
}

} // namespace troupe::devices
