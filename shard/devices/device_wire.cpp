// The structs that both rows and changes contain.

#include "shard/devices/device_wire.hpp"

namespace troupe::shard {

std::size_t pair_words(const devices::text_map& pairs) {
  return words_of_each(pairs, [](const auto& pair) {
    return words_with(words_of<device_wire::Pair>, pair.first, pair.second);
  });
}

void write_pairs(capnp::List<device_wire::Pair>::Builder list,
                 const devices::text_map& pairs) {
  write_each(list, pairs, [](device_wire::Pair::Builder to, const auto& pair) {
    to.setName(as_data(pair.first));
    to.setValue(as_data(pair.second));
  });
}

devices::text_map read_pairs(capnp::List<device_wire::Pair>::Reader from,
                             const source& in) {
  devices::text_map pairs;
  for (const auto one : checked(from, in))
    pairs.emplace(string_of(one.getName()), string_of(one.getValue()));
  return pairs;
}

// ---- devices ----------------------------------------------------------------

std::size_t device_words(const devices::device_settings& x) {
  return words_with(words_of<device_wire::Settings>, x.kind, x.group, x.tenant,
                    x.gateway)
         + pair_words(x.attributes)
         + words_of_each(x.credentials, [](const devices::credential& one) {
             return words_with(words_of<device_wire::Credential>, one.id,
                               one.value);
           });
}

void write_device_part(device_wire::Settings::Builder to,
                       const devices::device_settings& x) {
  to.setKind(as_data(x.kind));
  to.setGroup(as_data(x.group));
  to.setTenant(as_data(x.tenant));
  to.setEnabled(x.enabled);
  to.setGateway(as_data(x.gateway));
  write_pairs(to.initAttributes(size_of(x.attributes)), x.attributes);
  write_each(
    to.initCredentials(size_of(x.credentials)), x.credentials,
    [](device_wire::Credential::Builder at, const devices::credential& one) {
      at.setId(as_data(one.id));
      at.setType(static_cast<std::uint8_t>(one.type));
      at.setValue(as_data(one.value));
      at.setCreatedAt(one.created_at_ms);
      at.setPending(one.is_pending);
    });
}

devices::device_settings read_device_part(device_wire::Settings::Reader from,
                                          const source& in) {
  return {string_of(from.getKind()),
          string_of(from.getGroup()),
          string_of(from.getTenant()),
          from.getEnabled(),
          string_of(from.getGateway()),
          read_pairs(from.getAttributes(), in),
          read_elements(
            from.getCredentials(), in, [](device_wire::Credential::Reader one) {
              return devices::credential{
                string_of(one.getId()),
                read_enumerator(one.getType(),
                                devices::credential_type::signing_secret),
                string_of(one.getValue()), one.getCreatedAt(),
                one.getPending()};
            })};
}

void write_device_part(device_wire::Counts::Builder to,
                       const devices::device_counts& x) {
  to.setTotal(x.total);
  to.setOnline(x.online);
  to.setOffline(x.offline);
  to.setMissing(x.missing);
  to.setDisabled(x.disabled);
}

devices::device_counts read_device_part(device_wire::Counts::Reader from,
                                        const source&) {
  return {from.getTotal(), from.getOnline(), from.getOffline(),
          from.getMissing(), from.getDisabled()};
}

std::size_t device_words(const devices::kind_policy& x) {
  return words_with(words_of<device_wire::KindPolicy>, x.name,
                    x.reported_schema, x.desired_schema);
}

void write_device_part(device_wire::KindPolicy::Builder to,
                       const devices::kind_policy& x) {
  to.setName(as_data(x.name));
  to.setRevision(x.revision);
  to.setMissingAfter(x.missing_after_s);
  to.setReportedSchema(as_data(x.reported_schema));
  to.setDesiredSchema(as_data(x.desired_schema));
}

devices::kind_policy read_device_part(device_wire::KindPolicy::Reader from,
                                      const source&) {
  return {string_of(from.getName()), from.getRevision(), from.getMissingAfter(),
          string_of(from.getReportedSchema()),
          string_of(from.getDesiredSchema())};
}

// ---- jobs -------------------------------------------------------------------

std::size_t device_words(const devices::job_plan& x) {
  return words_with(words_of<device_wire::JobPlan>, x.id, x.tenant, x.document,
                    x.file_url)
         + words_of_each(x.files, [](const devices::file_link& file) {
             return words_with(words_of<device_wire::FileLink>, file.name,
                               file.id, file.key);
           });
}

void write_device_part(device_wire::JobPlan::Builder to,
                       const devices::job_plan& x) {
  to.setId(as_data(x.id));
  to.setTenant(as_data(x.tenant));
  to.setRevision(x.revision);
  to.setState(static_cast<std::uint8_t>(x.state));
  to.setDocument(as_data(x.document));
  if (x.window) {
    to.setHasWindow(true);
    to.setWindowStart(x.window->start_minute);
    to.setWindowEnd(x.window->end_minute);
    to.setWindowOffset(x.window->utc_offset_minutes);
  }
  to.setTimeout(x.timeout_s);
  to.setRetries(x.retries);
  write_each(
    to.initFiles(size_of(x.files)), x.files,
    [](device_wire::FileLink::Builder at, const devices::file_link& file) {
      at.setName(as_data(file.name));
      at.setId(as_data(file.id));
      at.setKey(as_data(file.key));
    });
  to.setFileUrl(as_data(x.file_url));
  to.setUrlLifetime(x.url_lifetime_s);
  to.setSetsDesired(x.sets_desired);
}

devices::job_plan read_device_part(device_wire::JobPlan::Reader from,
                                   const source& in) {
  devices::job_plan x;
  x.id = string_of(from.getId());
  x.tenant = string_of(from.getTenant());
  x.revision = from.getRevision();
  x.state = read_enumerator(from.getState(), devices::job_state::completed);
  x.document = string_of(from.getDocument());
  if (from.getHasWindow())
    x.window = devices::time_window{from.getWindowStart(), from.getWindowEnd(),
                                    from.getWindowOffset()};
  x.timeout_s = from.getTimeout();
  x.retries = from.getRetries();
  x.files =
    read_elements(from.getFiles(), in, [](device_wire::FileLink::Reader file) {
      return devices::file_link{string_of(file.getName()),
                                string_of(file.getId()),
                                string_of(file.getKey())};
    });
  x.file_url = string_of(from.getFileUrl());
  x.url_lifetime_s = from.getUrlLifetime();
  x.sets_desired = from.getSetsDesired();
  return x;
}

// ---- timelines --------------------------------------------------------------

std::size_t device_words(const devices::timeline_event& x) {
  return words_with(words_of<device_wire::TimelineEvent>, x.subject, x.status,
                    x.reason, x.address)
         + pair_words(x.details);
}

void write_device_part(device_wire::TimelineEvent::Builder to,
                       const devices::timeline_event& x) {
  to.setKind(static_cast<std::uint8_t>(x.kind));
  to.setAt(x.at_ms);
  to.setSubject(as_data(x.subject));
  to.setStatus(as_data(x.status));
  to.setReason(as_data(x.reason));
  to.setAddress(as_data(x.address));
  if (!x.details.empty())
    write_pairs(to.initDetails(size_of(x.details)), x.details);
  to.setNumber(x.number);
}

devices::timeline_event
read_device_part(device_wire::TimelineEvent::Reader from, const source& in) {
  return {read_enumerator(from.getKind(), devices::last_timeline_kind),
          from.getAt(),
          string_of(from.getSubject()),
          string_of(from.getStatus()),
          string_of(from.getReason()),
          string_of(from.getAddress()),
          read_pairs(from.getDetails(), in),
          from.getNumber()};
}

} // namespace troupe::shard
