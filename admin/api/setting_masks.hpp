#pragma once
// Hides what a connector, an action or a back end sends to its server.

#include <boost/json/fwd.hpp>

namespace troupe::admin {

/// Masks each setting in `definition` whose declared kind can hold a key:
/// secrets, templates, headers and bodies. Names of headers and fields stay, as
/// do lone placeholders, defaults, and templates that name a destination.
/// The declarations of all types apply, because an entry of the audit log may
/// lack the type, or name one that this build does not have.
void mask_declared_settings(boost::json::object& definition);

} // namespace troupe::admin
