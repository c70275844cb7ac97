troupe_scripts(formats TIER quick LABELS formats SCRIPTS encryption fixture offered)
troupe_scripts(formats TIER standard LABELS formats members SCRIPTS cluster_fixture)
