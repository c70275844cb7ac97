troupe_folder_needs(troupe)

troupe_scripts(formats TIER quick LABELS formats SCRIPTS fixture offered releases)
troupe_scripts(formats TIER quick LABELS formats NEEDS cryptography SCRIPTS encryption)
troupe_scripts(formats TIER standard LABELS formats members NEEDS cluster SCRIPTS
  cluster_fixture raise)
also_with_long_cases(formats_raise)
start_early(formats_fixture formats_offered)
