troupe_folder_needs(troupe)

foreach(part POSTGRESQL MYSQL REDIS LDAP)
  if(TROUPE_${part})
    string(TOLOWER ${part} name)
    string(REPLACE mysql mariadb server ${name})
    troupe_scripts(logins TIER standard LABELS backends TIMEOUT 900 NEEDS ${server}
      SCRIPTS ${name})
    also_with_long_cases(logins_${name})
  endif()
endforeach()
if(TROUPE_REDIS)
  troupe_scripts(logins TIER long LABELS backends sinks TIMEOUT 900 NEEDS redis SCRIPTS
    redis_failover)
endif()
if(TROUPE_MYSQL)
  also_with_oracle_mysql(logins_mysql)
endif()
troupe_scripts(logins TIER standard LABELS backends SCRIPTS sm3)
