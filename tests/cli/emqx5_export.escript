#!/usr/bin/env escript
%% Writes emqx5_export.tar.gz with Mnesia and erl_tar, which EMQX uses for its export.
%% Run it in an empty folder. The rows have the forms of EMQX 5.3 to 5.8.

main(_) ->
    application:set_env(mnesia, dir, "db"),
    mnesia:create_schema([node()]),
    mnesia:start(),
    {ok, Tar} = erl_tar:open("emqx5_export.tar.gz", [write, compressed]),
    Top = "emqx-export-2026-01-01-00-00-00.000/",
    erl_tar:add(Tar, <<"edition = ce\nversion = \"5.8.0\"\n">>, Top ++ "META.hocon", []),
    erl_tar:add(Tar, settings(), Top ++ "cluster.hocon", []),
    [begin
         {atomic, ok} = mnesia:create_table(Name, [
             {type, ordered_set}, {disc_copies, [node()]}, {record_name, Record},
             {attributes, Fields}, {storage_properties, [{ets, [{read_concurrency, true}]}]}]),
         [mnesia:dirty_write(Name, list_to_tuple([Record | Row])) || Row <- Rows],
         {ok, Name, _} = mnesia:activate_checkpoint([{name, Name}, {min, [Name]}]),
         File = atom_to_list(Name),
         ok = mnesia:backup_checkpoint(Name, File),
         ok = erl_tar:add(Tar, File, Top ++ "mnesia/" ++ File, [])
     end || {Name, Record, Fields, Rows} <- tables()],
    erl_tar:close(Tar).

settings() ->
    <<"authentication = [{mechanism = password_based, backend = built_in_database\n"
      "  password_hash_algorithm {name = sha256, salt_position = suffix}}]\n"
      "authorization {no_match = deny, sources = [{type = built_in_database}\n"
      "  {type = file, rules = \"\"\"~\n    {allow, all, all, [\"public/#\"]}.\n  ~\"\"\"}]}\n">>.

user(Chain, Name, Password, IsSuperuser) ->
    Salt = <<"0f3a">>,
    Hash = string:lowercase(binary:encode_hex(crypto:hash(sha256, [Password, Salt]))),
    [{Chain, Name}, Hash, Salt, IsSuperuser].

ban(Who, Until) -> [Who, <<"admin">>, <<"theft">>, 1700000000, Until].

tables() ->
    Any = [{qos, [0, 1, 2]}, {retain, all}],
    Ban = [who, by, reason, at, until],
    {ok, Compiled} = re:compile(<<"^bot-">>),
    [{emqx_authn_mnesia, user_info, [user_id, password_hash, salt, is_superuser],
      [user('mqtt:global', <<"atm-7">>, "seven", false),
       user('mqtt:global', <<"柜员"/utf8>>, "teller", false),
       user('mqtt:global', <<"root">>, "all", true),
       user('ssl:other', <<"guest">>, "guest", false)]},
     {emqx_acl, emqx_acl, [who, rules],
      [[0, [{deny, all, <<"public/secret">>}, {allow, {all, Any}, <<"own/${clientid}">>}]],
       [{1, <<"atm-7">>},
        [{deny, {publish, [{qos, [0, 1, 2]}, {retain, true}]}, <<"atm/7/#">>},
         {allow, {all, Any}, <<"atm/7/#">>},
         {allow, {subscribe, [{qos, [0]}]}, <<"news">>},
         {allow, subscribe, {eq, <<"rates/+">>}}]],
       [{2, <<"kiosk">>}, [{deny, {all, Any}, <<"atm/7/cash">>}]]]},
     {emqx_banned, banned, Ban,
      [ban({clientid, <<"stolen">>}, 4102444800), ban({clientid, <<"forgiven">>}, 1700000001),
       ban({username, <<"thief">>}, infinity), ban({peerhost, {192, 0, 2, 7}}, infinity),
       ban({peerhost, {16#2001, 16#db8, 0, 0, 0, 0, 0, 16#ab}}, infinity),
       %% The disk log frames a large record differently.
       ban({clientid, binary:copy(<<"x">>, 70000)}, 1700000001)]},
     {emqx_banned_rules, banned, Ban,
      [ban({clientid_re, {Compiled, <<"^bot-">>}}, infinity),
       ban({peerhost_net, {{198, 51, 100, 0}, {198, 51, 100, 255}, 24}}, infinity)]},
     {emqx_psk, psk_entry, [psk_id, shared_secret, extra], []},
     {emqx_retainer_message, retained_message, [topic, msg, expiry_time],
      [[[<<"a">>], {message, self(), make_ref(), #{retain => true}, 1.5}, 0]]}].
