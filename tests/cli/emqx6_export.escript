#!/usr/bin/env escript
%% Writes emqx6_export.tar.gz with Mnesia and erl_tar, which EMQX uses for its export.
%% Run it in an empty folder. The rows have the forms of EMQX 6.1 to 6.3, and some of them
%% change between the checkpoint and the backup, as in a running broker.

main(_) ->
    application:set_env(mnesia, dir, "db"),
    mnesia:create_schema([node()]),
    mnesia:start(),
    {ok, Tar} = erl_tar:open("emqx6_export.tar.gz", [write, compressed]),
    Top = "emqx-export-2027-01-01-00-00-00.000/",
    erl_tar:add(Tar, <<"edition = ee\nversion = \"6.3.4\"\n">>, Top ++ "META.hocon", []),
    erl_tar:add(Tar, settings(), Top ++ "cluster.hocon", []),
    erl_tar:add(Tar, <<"rule_engine {}\n">>, Top ++ "ns/north/cluster.hocon", []),
    [begin
         {atomic, ok} = mnesia:create_table(Name, [
             {type, ordered_set}, {disc_copies, [node()]}, {record_name, Record},
             {attributes, Fields}]),
         Write = fun(Row) -> mnesia:dirty_write(Name, list_to_tuple([Record | Row])) end,
         lists:foreach(Write, Rows),
         {ok, Name, _} = mnesia:activate_checkpoint([{name, Name}, {min, [Name]}]),
         [case Change of {delete, Key} -> mnesia:dirty_delete(Name, Key); Row -> Write(Row) end
          || Change <- changes(Name)],
         File = atom_to_list(Name),
         ok = mnesia:backup_checkpoint(Name, File),
         ok = erl_tar:add(Tar, File, Top ++ "mnesia/" ++ File, [])
     end || {Name, Record, Fields, Rows} <- tables()],
    erl_tar:close(Tar).

settings() ->
    <<"authentication = [{mechanism = password_based, backend = built_in_database\n"
      "  password_hash_algorithm {name = sha256, salt_position = suffix}}]\n"
      "authorization {no_match = deny, sources = [{type = built_in_database}]}\n"
      "mqtt {namespace_as_mountpoint = true, client_attrs_init = [\n"
      "  {expression = \"nth(2, tokens(username, '@'))\", set_as_attr = tns}]}\n"
      "multi_tenancy.default_max_sessions = 50\n">>.

user(Key, Password) ->
    Salt = <<"0f3a">>,
    [Key, string:lowercase(binary:encode_hex(crypto:hash(sha256, [Password, Salt]))), Salt, false].

global(Name, Password) -> user({'mqtt:global', Name}, Password).
of_namespace(Namespace, Name) -> user({Namespace, 'mqtt:global', Name}, "own") ++ [#{}].

changes(emqx_authn_mnesia) ->
    [global(<<"office">>, "later"), global(<<"late">>, "later"),
     {delete, {'mqtt:global', <<"atm@south">>}}];
changes(_) -> [].

tables() ->
    User = [user_id, password_hash, salt, is_superuser],
    Ban = [who, by, reason, at, until],
    Rate = fun(Count) -> #{rate => {Count, 1000}, burst => {0, 1000}} end,
    [{emqx_authn_mnesia, user_info, User,
      [global(Name, "global") || Name <- [<<"office">>, <<"atm@south">>, <<"stray@north">>]]},
     {emqx_authn_mnesia_ns, emqx_authn_mnesia_ns, User ++ [extra],
      [of_namespace(<<"north">>, <<"atm@north">>), of_namespace(<<"north">>, <<"till@north">>),
       of_namespace(<<"west">>, <<"atm@north">>), of_namespace(<<"a b">>, <<"atm@a b">>)]},
     {emqx_acl, emqx_acl, [who, rules],
      [[0, [{allow, all, all, <<"news">>}]],
       [{1, <<"office">>}, [{allow, all, all, <<"#">>}]]]},
     {emqx_acl_ns, emqx_acl_ns, [who, rules, extra],
      [[{<<"north">>, 0}, [{allow, all, all, <<"atm/#">>}], #{}],
       [{<<"north">>, {1, <<"till@north">>}}, [{deny, all, publish, <<"atm/cash">>}], #{}],
       [{<<"north">>, {1, <<"atm@south">>}}, [{allow, all, all, <<"#">>}], #{}],
       [{<<"north">>, {2, <<"kiosk">>}}, [{allow, all, all, <<"kiosk">>}], #{}]]},
     {emqx_mt_config, emqx_mt_config, [key, configs, extra],
      [[<<"north">>, #{session => #{max_sessions => 7},
                       limiter => #{tenant => #{messages => Rate(1000), bytes => Rate(1048576.0)},
                                    client => disabled}}, #{}],
       [<<"east">>, #{}, #{}]]},
     {emqx_banned, banned, Ban, []},
     {emqx_banned_rules, banned, Ban,
      [[{clientid_re, <<"^bot-">>}, <<"admin">>, <<"theft">>, 1700000000, infinity]]}].
