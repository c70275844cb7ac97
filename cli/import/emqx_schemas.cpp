#include "cli/import/emqx_schemas.hpp"

#include "net/drivers/settings.hpp"
#include "rules/sql/schemas/proto_text.hpp"

#include <boost/json/parse.hpp>

#include <filesystem>
#include <stdexcept>

namespace troupe::cli {

namespace {

/// EMQX unpacks each bundle into `schemas/proto/NAME` of its data directory.
class proto_bundle {
public:
  using path = std::filesystem::path;

  /// @throws std::runtime_error  the root file is not there.
  proto_bundle(const hocon_value& root_path, const import_files& from) {
    constexpr std::string_view bundles = "schemas/proto/";
    const auto& given = root_path.text;
    const auto start = given.find(bundles);
    if (start == given.npos) {
      root_ = from.place_of(given, *root_path.file);
      folder_ = root_.parent_path();
      return;
    }
    const auto name_end = given.find('/', start + bundles.size());
    const auto own_folder = given.substr(start, name_end - start);
    const auto here = std::filesystem::absolute(*root_path.file).parent_path();
    // cluster.hocon is in data/configs, and emqx.conf in etc.
    for (const auto& data_dir :
         {here, here / "..", here / "../data", path{given.substr(0, start)}}) {
      folder_ = data_dir / own_folder;
      root_ = data_dir / given.substr(start);
      if (std::filesystem::is_regular_file(root_))
        return;
    }
    throw std::runtime_error{"its files were not found; copy the folder "
                             "schemas of EMQX's data directory beside "
                             + *root_path.file};
  }

  /// @throws std::runtime_error  a file cannot be read.
  void copy_into(hocon_value& settings) const {
    hocon_value imports;
    imports.what = hocon_value::kind::object;
    std::vector<std::pair<std::string, path>> pending;
    pending.emplace_back("", root_);
    while (!pending.empty()) {
      const auto next = std::move(pending.back());
      pending.pop_back();
      if (imports.find(next.first) != nullptr)
        continue;
      // Comments may have any encoding, and troupe.toml has at most 1 MB.
      hocon_value content;
      content.quoted = true;
      content.text = rules::sql::protobuf::without_comments(
        import_files::read(next.second.string()).text);
      for (const auto& name :
           rules::sql::protobuf::imported_paths(content.text))
        if (auto file = locate(name, next.second); !file.empty())
          pending.emplace_back(name, std::move(file));
      if (next.first.empty())
        settings.merge("source", std::move(content));
      else
        imports.merge(next.first, std::move(content));
    }
    settings.merge("imports", std::move(imports));
  }

private:
  /// @returns an empty path if the bundle lacks the file.
  path locate(const std::string& name, const path& importer) const {
    if (name.ends_with(".proto") && !name.starts_with('/'))
      for (const auto& folder :
           {root_.parent_path(), folder_, importer.parent_path()})
        if (std::filesystem::is_regular_file(folder / name))
          return folder / name;
    return {};
  }

  path folder_;
  path root_;
};

} // namespace

base::result<hocon_value> with_bundle_files(hocon_value schema,
                                            const import_files& from) try {
  if (const auto* const root_path = schema.find("source", "root_proto_path"))
    proto_bundle{*root_path, from}.copy_into(schema);
  return schema;
} catch (const std::runtime_error& why) {
  return base::error{base::error_kind::invalid, why.what()};
}

hocon_value schemas_of_emqx4(const import_file& exported) {
  hocon_value empty_object;
  empty_object.what = hocon_value::kind::object;
  empty_object.file = std::make_shared<const std::string>(exported.name);
  boost::json::error_code ignored_error;
  const auto tables = boost::json::parse(exported.text, ignored_error);
  const auto* const rows =
    tables.is_object() ? tables.get_object().if_contains("schemas") : nullptr;
  if (rows == nullptr || !rows->is_array())
    return empty_object;
  auto by_name = empty_object;
  for (const auto& row : rows->get_array()) {
    if (!row.is_object())
      continue;
    const auto cell = [&](std::string_view column) {
      hocon_value content;
      content.text = net::drivers::text_of(row.get_object(), column);
      content.quoted = true;
      content.file = empty_object.file;
      return content;
    };
    auto converted = empty_object;
    converted.merge("type", cell("parser_type"));
    converted.merge("source", cell("schema"));
    converted.merge("description", cell("description"));
    by_name.merge(cell("name").text, std::move(converted));
  }
  auto section = empty_object;
  section.merge("schemas", std::move(by_name));
  auto conf = empty_object;
  conf.merge("schema_registry", std::move(section));
  return conf;
}

} // namespace troupe::cli
