#include "cli/import/emqx_schemas.hpp"

#include "cli/import/emqx4_conf.hpp"
#include "rules/sql/schemas/proto_text.hpp"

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
  void copy_into(hocon_value& settings, const import_files& from) const {
    hocon_value imports;
    imports.what = hocon_value::kind::object;
    std::vector<std::pair<std::string, path>> pending;
    pending.emplace_back("", root_);
    while (!pending.empty()) {
      const auto next = std::move(pending.back());
      pending.pop_back();
      if (imports.find(next.first) != nullptr)
        continue;
      // Comments are left out, because troupe.toml has at most 1 MB.
      hocon_value content;
      content.quoted = true;
      content.text = rules::sql::protobuf::without_comments(
        from.read(next.second.string()).text);
      for (const auto& name :
           rules::sql::protobuf::imported_paths(content.text))
        if (const auto file = locate(name, next.second); !file.empty())
          pending.emplace_back(name_in_bundle(file), file);
      if (next.first.empty())
        settings.merge("source", std::move(content));
      else
        imports.merge(next.first, std::move(content));
    }
    settings.merge("imports", std::move(imports));
  }

private:
  /// A file has one name, however each import spells its path.
  std::string name_in_bundle(const path& file) const {
    return file.lexically_normal()
      .lexically_relative(folder_.lexically_normal())
      .string();
  }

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
    proto_bundle{*root_path, from}.copy_into(schema, from);
  return schema;
} catch (const std::runtime_error& why) {
  return base::error{base::error_kind::invalid, why.what()};
}

void convert_emqx4_schemas(const emqx4_export& exported, hocon_value& root) {
  hocon_value origin;
  origin.file = std::make_shared<const std::string>(exported.file());
  for (const auto* row : exported.rows("schemas")) {
    auto converted = object_from(origin);
    converted.merge("type", text_from(origin, cell_of(*row, "parser_type")));
    converted.merge("source", text_from(origin, cell_of(*row, "schema")));
    converted.merge("description",
                    text_from(origin, cell_of(*row, "description")));
    put_at(root, {"schema_registry", "schemas", cell_of(*row, "name")},
           std::move(converted));
  }
}

} // namespace troupe::cli
