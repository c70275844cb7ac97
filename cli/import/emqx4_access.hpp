#pragma once
// Who may log in to EMQX 4 and use which topics, from its plugins and acl.conf.

#include "cli/import/emqx4_data.hpp"
#include "cli/import/emqx_listeners.hpp"

namespace troupe::cli {

struct emqx4_plugin {
  std::string name; ///< such as `emqx_auth_mysql`
  import_place at;
};

/// What the files say about access, besides their settings.
struct emqx4_access {
  /// How it is known which plugins EMQX has loaded.
  enum class knowledge : std::uint8_t {
    listed,  ///< by loaded_plugins, or by an emqx.conf that loads none
    assumed, ///< The only plugin whose file was named is taken to be loaded.
    none,
  };
  knowledge plugins_known = knowledge::none;
  std::vector<emqx4_plugin> plugins; ///< `emqx_auth_*`, in the order of loading
  std::optional<import_place> exhook; ///< where `emqx_exhook` is loaded
  std::size_t plugins_before_exhook = 0;
  std::vector<emqx_listener> listeners;
  bool reads_acl_file = true;     ///< the module is loaded
  bool lacks_module_list = false; ///< emqx.conf names one, which is missing
  const import_file* acl_file = nullptr; ///< if it was named
  import_place at;                       ///< of notes without a line
};

/// Each chain ends before the first plugin that cannot be carried over.
void import_emqx4_access(import_draft& into, const import_files& from,
                         emqx4_conf& conf, emqx4_data& data,
                         const emqx4_access& access);

} // namespace troupe::cli
