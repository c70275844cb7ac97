// From the text of a .proto to the prototypes of its messages.

#include "rules/sql/schemas/places.hpp"
#include "rules/sql/schemas/protobuf.hpp"
#include "rules/sql/schemas/protobuf_files.hpp"

#include <google/protobuf/dynamic_message.h>

namespace troupe::rules::sql::protobuf {

namespace {

namespace pb = google::protobuf;

class compiled final : public schema {
public:
  compiled(std::string_view source, const schema_imports& imports)
    : files_{build_files(source, imports, pool_)} {
    short_names imported;
    for (const auto* file : files_) {
      for (int i = 0; i < file->message_type_count(); ++i)
        add(*file->message_type(i), imported);
      if (file->message_type_count() != 0
          && !file->name().starts_with(well_known_folder))
        example_ = file->message_type(0);
    }
    if (example_ == nullptr)
      throw std::invalid_argument{
        "has no message; write one, as in a .proto file"};
    for (const auto& [name, prototype] : imported)
      if (imported.count(name) == 1)
        prototypes_.emplace(name, prototype);
  }

  std::string_view type_name() const override { return "protobuf"; }
  value decode(std::string_view bytes, std::string_view message,
               workspace with) const override {
    return read(*prototypes_.at(message), bytes, with);
  }
  std::string encode(value data, std::string_view message,
                     workspace with) const override {
    return write(*prototypes_.at(message), data, with.limits);
  }
  std::string wrong_with(std::string_view message) const override {
    if (prototypes_.contains(message))
      return {};
    return (message.empty() ? "is protobuf"
                            : "has no message " + cited(message))
           + "; argument 3 must name a message, such as '"
           + example_->full_name() + "'";
  }

private:
  using short_names = std::multimap<std::string_view, const pb::Message*>;

  /// A full name takes precedence over a name without its package, and among
  /// those, the source's takes precedence over an imported one.
  void add(const pb::Descriptor& x, short_names& imported) {
    const std::string_view name = x.full_name();
    const auto* made = prototypes_[name] = factory_.GetPrototype(&x);
    if (const auto& package = x.file()->package(); !package.empty()) {
      const auto short_name = name.substr(package.size() + 1);
      if (x.file() == files_.back())
        prototypes_.emplace(short_name, made);
      else if (!x.file()->name().starts_with(well_known_folder))
        imported.emplace(short_name, made);
    }
    for (int i = 0; i < x.nested_type_count(); ++i)
      add(*x.nested_type(i), imported);
  }

  pb::DescriptorPool pool_;
  built_files files_;
  const pb::Descriptor* example_ = nullptr; ///< for error messages
  pb::DynamicMessageFactory factory_;
  /// By name, with and without the package.
  std::map<std::string_view, const pb::Message*> prototypes_;
};

} // namespace

schema_ptr compile(std::string_view source, const schema_imports& imports) try {
  return std::make_shared<compiled>(source, imports);
} catch (const pb::FatalException& e) {
  throw std::invalid_argument{"libprotobuf cannot use it: " + cited(e.what())};
}

} // namespace troupe::rules::sql::protobuf
