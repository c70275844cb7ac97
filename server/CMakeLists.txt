find_package(ZLIB REQUIRED)

troupe_library(server DEPENDS troupe::config troupe::auth troupe::backends troupe::actors troupe::links
  troupe::hooks troupe::peer_codecs troupe::sinks spdlog::spdlog)
troupe_precompile(troupe_server service)
troupe_batch(troupe_server access/access.cpp access/access_warnings.cpp access/bans.cpp
  broker.cpp
  health.cpp monitoring/log.cpp monitoring/log_file.cpp monitoring/log_followers.cpp
  monitoring/recent_refusals.cpp monitoring/health_rules.cpp monitoring/metrics.cpp
  monitoring/rule_metrics.cpp process/data_directory.cpp process/service_manager.cpp
  process/new_life.cpp process/shutdown_guard.cpp
  broker_reload.cpp settings/changed_settings.cpp
  settings/setting_descriptions.cpp settings/shared_settings.cpp
  settings/listener_overrides.cpp access/account_tables.cpp access/password_hasher.cpp
  access/import_file.cpp access/shared_access.cpp)
troupe_batch(troupe_server access/shared_bans.cpp monitoring/cluster_rules.cpp
  monitoring/content_faults.cpp
  monitoring/process_figures.cpp process/start_resources.cpp process/start_wait.cpp
  process/user_eyes.cpp process/watchdog.cpp process/watchdog_rules.cpp
  settings/checked_settings.cpp settings/encryption_keys.cpp
  settings/listeners.cpp settings/ocsp_stapler.cpp settings/options.cpp
  text/json_fields.cpp text/table.cpp access/backend_file.cpp
  access/backend_set.cpp access/chain_editor.cpp access/chain_plan.cpp
  monitoring/backend_monitoring.cpp access/tenant_records.cpp monitoring/disk_alarms.cpp monitoring/member_alarm.cpp
  monitoring/tenant_metrics.cpp process/space_wait.cpp access/attribute_initializer.cpp
  monitoring/login_metrics.cpp
  monitoring/group_metrics.cpp monitoring/group_watch.cpp monitoring/emqx_metrics.cpp
  monitoring/alarm_history.cpp monitoring/certificate_list.cpp settings/crl_refresher.cpp
  settings/key_command.cpp)
target_link_libraries(troupe_server PRIVATE ZLIB::ZLIB)
troupe_batch(troupe_server backup/backup_job.cpp backup/backup_manifest.cpp
  backup/backup_metrics.cpp backup/backup_service.cpp backup/row_archive.cpp
  backup/gzip_file.cpp backup/row_restore.cpp backup/single_node_rows.cpp
  backup/separation.cpp devices/device_service.cpp devices/device_metrics.cpp
  devices/expiry_alarm.cpp
  devices/kind_sync.cpp upgrade/data_version.cpp upgrade/upgrade_monitoring.cpp
  upgrade/raise_policy.cpp
  upgrade/upgrade_policy.cpp upgrade/verification_report.cpp backup/audit_copy.cpp
  backup/encrypted_nodes.cpp backup/backup_scheduler.cpp backup/backup_history.cpp
  backup/backup_fence.cpp backup/backup_places.cpp
  backup/backup_schedule.cpp backup/s3_backup.cpp backup/schedule_options.cpp
  backup/schedule_worker.cpp membership/drain_policy.cpp membership/drain_progress.cpp
  clock_recorder.cpp
  membership/clock_lag_file.cpp backup/metadata_readers.cpp monitoring/site_monitoring.cpp
  membership/placement_checks.cpp membership/zone_checks.cpp membership/conflict_file.cpp
  topic_keys/adoption_check.cpp topic_keys/hold_mover.cpp topic_keys/key_adoption.cpp
  damage/damage_files.cpp damage/damage_watch.cpp topic_keys/message_mover.cpp
  settings/shard_layout.cpp membership/split_checks.cpp move/link_barrier.cpp
  move/link_options.cpp)

if(TROUPE_RAFT)
  target_link_libraries(troupe_server PUBLIC troupe::members resolv)
  troupe_batch(troupe_server membership/cluster_entry.cpp membership/recover_command.cpp
    membership/standby_role.cpp
    membership/srv_lookup.cpp membership/node_discovery.cpp membership/membership.cpp
    membership/compared_contents.cpp membership/compared_settings.cpp
    membership/superseded_file.cpp
    membership/directory_recovery.cpp membership/discovery_follower.cpp
    membership/kept_copy.cpp membership/rejoin_file.cpp membership/site_promotion.cpp
    membership/member_list_file.cpp membership/recovery_point_file.cpp)
else()
  target_sources(troupe_server PRIVATE membership/no_membership.cpp)
endif()
