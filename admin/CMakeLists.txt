include(http/files.cmake)
troupe_library(dashboard SOURCES ${dashboard})

troupe_library(admin DEPENDS troupe::server troupe::dashboard troupe::drivers Boost::url)
troupe_precompile(troupe_admin service)
troupe_schemas(troupe_peer_protocol operations/peer_protocol.capnp)
target_link_libraries(troupe_admin PRIVATE troupe_peer_protocol)
troupe_hot_batch(troupe_admin api/http_publisher.cpp api/api_conversion.cpp
  api/api_input.cpp api/api_path.cpp http/http_connection.cpp http/http_socket.cpp)
troupe_batch(troupe_admin operations/access/api_keys.cpp operations/access/api_scopes.cpp
  operations/access/people.cpp api/api_rights.cpp api/redaction.cpp
  http/request_source.cpp
  operations/access/key_bindings.cpp operations/access/login_limits.cpp
  operations/node_replies.cpp operations/operation.cpp operations/operation_runner.cpp
  operations/operation_table.cpp operations/peer_protocol.cpp operations/clients/trace_plans.cpp
  operations/worker_pool.cpp operations/access/bans.cpp operations/cluster/cluster_nodes.cpp
  operations/node/listeners.cpp operations/node/maintenance.cpp operations/node/monitor.cpp
  operations/node/node_reports.cpp operations/messages/rule_status.cpp operations/node/troubles.cpp
  operations/access/totp.cpp operations/node/cluster_history.cpp operations/node/sampler.cpp)
troupe_batch(troupe_admin operations/audit/audit.cpp operations/audit/audit_check.cpp
  operations/audit/audit_entry.cpp operations/audit/audit_files.cpp operations/audit/audit_index.cpp
  operations/audit/audit_listing.cpp operations/audit/audit_log.cpp operations/audit/audit_queue.cpp
  operations/audit/audit_throttle.cpp operations/audit/audit_cache.cpp ctl/ctl_audit.cpp
  operations/impact.cpp operations/previews.cpp
  api/calls/calls_preview.cpp ctl/ctl_previews.cpp api/calls/calls_configs.cpp
  api/calls/calls_settings.cpp api/setting_changes.cpp operations/node/configuration.cpp
  api/emqx_settings.cpp)
troupe_batch(troupe_admin operations/clients/client_pages.cpp operations/clients/clients.cpp
  operations/clients/groups.cpp operations/access/keys.cpp operations/messages/messages.cpp
  operations/clients/subscriptions.cpp operations/clients/traces.cpp operations/access/users.cpp
  api/all_nodes.cpp api/api_audit.cpp api/api_errors.cpp api/api_server.cpp
  api/api_services.cpp api/api_workers.cpp api/trace_input.cpp
  ctl/ctl_answers.cpp ctl/ctl_commands.cpp ctl/ctl_requests.cpp ctl/ctl_server.cpp)
troupe_batch(troupe_admin api/device_asker.cpp api/group_consumers.cpp api/inside_client.cpp
  api/response_topic_locks.cpp api/message_stream.cpp admin_service.cpp http_service.cpp
  pages.cpp start_desk.cpp api/calls/calls_keys.cpp api/calls/calls_listeners.cpp
  api/calls/calls_nodes.cpp api/calls/calls_people.cpp api/calls/calls_prometheus.cpp
  api/calls/calls_publish.cpp api/calls/calls_retained.cpp api/calls/calls_rules.cpp
  api/calls/calls_backups.cpp ctl/ctl_backups.cpp
  operations/cluster/backups.cpp api/calls/calls_certificates.cpp ctl/ctl_certificates.cpp
  operations/certificates/certificates.cpp operations/cluster/restart_check.cpp)
troupe_batch(troupe_admin api/static_files.cpp http/http_server.cpp http/http_transfers.cpp
  api/upload_reader.cpp api/calls/calls_files.cpp ctl/ctl_firmware.cpp
  downloads/download_handler.cpp downloads/download_listener.cpp
  downloads/file_part_cache.cpp http/byte_range.cpp operations/jobs/firmware_files.cpp
  api/calls/calls_accounts.cpp api/calls/calls_audit.cpp api/calls/calls_banned.cpp
  api/calls/calls_clients.cpp api/calls/calls_cluster.cpp api/calls/calls_consumers.cpp
  api/calls/calls_devices.cpp api/calls/calls_document.cpp api/calls/calls_groups.cpp
  api/calls/calls_delayed.cpp api/calls/calls_exporter.cpp
  api/client_cursor.cpp api/sorted_page.cpp)
troupe_batch(troupe_admin api/calls/calls_streams.cpp api/calls/calls_subscriptions.cpp
  api/calls/calls_trace.cpp api/rules/calls_connectors.cpp api/rules/calls_rule_engine.cpp
  api/rules/calls_schemas.cpp api/rules/definition_desk.cpp api/rules/definition_views.cpp
  api/rules/calls_dead_letters.cpp ctl/ctl_dead_letters.cpp operations/messages/dead_letters.cpp
  api/rules/calls_validations.cpp ctl/ctl_validations.cpp operations/messages/validations.cpp
  ctl/ctl_alarms.cpp ctl/ctl_api_keys.cpp ctl/ctl_backlog.cpp ctl/ctl_bans.cpp
  ctl/ctl_clients.cpp ctl/ctl_cluster.cpp ctl/ctl_files.cpp ctl/ctl_hops.cpp
  ctl/ctl_leases.cpp ctl/ctl_listeners.cpp ctl/ctl_lists.cpp ctl/ctl_messages.cpp
  ctl/ctl_nodes.cpp ctl/ctl_rules.cpp ctl/ctl_settings.cpp ctl/ctl_status.cpp
  ctl/ctl_subscriptions.cpp ctl/ctl_top.cpp ctl/ctl_trace.cpp ctl/ctl_users.cpp
  ctl/password_input.cpp api/calls/calls_shadows.cpp ctl/ctl_shadows.cpp
  operations/devices/shadows.cpp)
troupe_batch(troupe_admin api/calls/calls_login.cpp operations/access/login_attempt.cpp
  operations/access/login_directory.cpp operations/access/login_policy.cpp
  operations/access/tenant_roles.cpp operations/access/group_roles.cpp
  operations/access/login_provider.cpp operations/access/oidc_claims.cpp
  api/login_answers.cpp api/calls/calls_oidc.cpp
  api/calls/calls_drain.cpp api/calls/calls_load_rebalance.cpp ctl/ctl_drain.cpp
  operations/cluster/drain.cpp operations/cluster/drain_service.cpp api/calls/calls_backends.cpp
  operations/cluster/repair_steps.cpp
  api/calls/calls_hooks.cpp
  api/chain_handlers.cpp ctl/ctl_backends.cpp operations/access/backends.cpp
  api/calls/calls_upgrade.cpp ctl/ctl_upgrade.cpp operations/cluster/upgrade.cpp
  operations/cluster/verification.cpp operations/cluster/verification_service.cpp
  api/calls/calls_placement.cpp ctl/ctl_placement.cpp operations/cluster/replica_placement.cpp
  ctl/ctl_split.cpp operations/cluster/shard_split.cpp)
troupe_batch(troupe_admin api/calls/calls_tenants.cpp api/tenant_topics.cpp
  ctl/ctl_tenants.cpp operations/access/tenant_deletion.cpp
  api/calls/calls_receipts.cpp ctl/ctl_receipts.cpp operations/messages/receipts.cpp
  operations/certificates/certificate_retirement.cpp operations/access/tenants.cpp
  operations/devices/device_timeline.cpp api/calls/calls_timeline.cpp ctl/ctl_timeline.cpp
  operations/devices/device_lookups.cpp operations/devices/device_view.cpp
  operations/devices/device_kinds.cpp
  operations/devices/device_groups.cpp operations/devices/device_registry.cpp
  api/calls/calls_device_kinds.cpp api/calls/calls_device_groups.cpp
  api/calls/calls_registry.cpp ctl/ctl_registry.cpp ctl/ctl_device_commands.cpp
  operations/certificates/certificate_renewal.cpp operations/certificates/renewal_ca.cpp
  operations/certificates/renewal_service.cpp
  operations/certificates/renewal_request_form.cpp operations/cluster/admission_watch.cpp
  operations/devices/device_placement.cpp operations/devices/fleet_overview.cpp
  operations/devices/fleet_search.cpp api/calls/calls_fleet.cpp)
troupe_batch(troupe_admin operations/devices/device_condition.cpp
  operations/devices/device_counts.cpp
  operations/devices/device_columns.cpp
  operations/devices/device_import.cpp operations/devices/device_import_service.cpp
  operations/devices/device_importer.cpp operations/devices/device_imports.cpp
  operations/devices/device_lists.cpp
  operations/devices/device_row_planner.cpp operations/devices/device_search.cpp
  api/calls/calls_device_lists.cpp ctl/ctl_device_lists.cpp operations/jobs/jobs.cpp
  operations/jobs/job_definition.cpp operations/jobs/job_executions.cpp
  operations/jobs/job_fields.cpp
  operations/jobs/job_references.cpp operations/jobs/job_view.cpp api/calls/calls_jobs.cpp
  operations/jobs/job_approval_rules.cpp operations/jobs/job_condition.cpp
  operations/jobs/job_preview.cpp
  operations/devices/shadow_values.cpp ctl/ctl_jobs.cpp)
troupe_batch(troupe_admin api/v4/accounts.cpp api/v4/adapter.cpp api/v4/forwarding.cpp
  api/v4/both_brokers.cpp api/v4/clients.cpp api/v4/json_source.cpp
  api/v4/messages.cpp api/v4/nodes.cpp api/v4/pages.cpp api/v4/routes.cpp api/v4/monitoring.cpp
  api/v4/translation.cpp api/calls/calls_stored_streams.cpp ctl/ctl_streams.cpp
  operations/messages/stream_limits.cpp operations/messages/stream_reading.cpp
  operations/messages/streams.cpp
  operations/messages/stream_trimmer.cpp
  operations/time_range.cpp api/calls/calls_sites.cpp ctl/ctl_sites.cpp operations/cluster/sites.cpp
  operations/cluster/site_check.cpp
  api/api_callers.cpp api/api_document.cpp api/api_request.cpp api/api_subjects.cpp
  api/metrics_audience.cpp api/setting_masks.cpp
  api/prometheus_page.cpp api/zip_archive.cpp http/dashboard_file.cpp
  http/dashboard_folder.cpp http/manual_site.cpp)
troupe_batch(troupe_admin move/client_list.cpp move/handover.cpp move/move_operations.cpp
  move/moved_queue.cpp move/remote_session.cpp move/return_sessions.cpp move/take_sessions.cpp
  move/session_users.cpp move/arrivals.cpp move/listed_filters.cpp move/list_survey.cpp
  api/calls/calls_move.cpp ctl/ctl_move.cpp ctl/ctl_move_run.cpp
  move/link_hold.cpp move/remote_nodes.cpp
  move/move_check.cpp move/retained_copy.cpp ctl/ctl_move_preparation.cpp)
