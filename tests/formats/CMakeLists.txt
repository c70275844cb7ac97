troupe_scripts(formats TIER quick LABELS formats SCRIPTS fixture offered)
