namespace Millrace.Streams.Postgres;

internal sealed partial record SystemRelation
{
    /// <summary>
    /// The relations as PostgreSQL 15 declares them: name, OID, kind and columns, with ! for NOT NULL. An indented line
    /// continues the one before it. Access lists and expression trees are text here, and transaction ids are OIDs.
    /// </summary>
    private const string Declarations = """
        pg_aggregate 2600 r aggfnoid:regproc! aggkind:char! aggnumdirectargs:int2! aggtransfn:regproc!
          aggfinalfn:regproc! aggcombinefn:regproc! aggserialfn:regproc! aggdeserialfn:regproc! aggmtransfn:regproc!
          aggminvtransfn:regproc! aggmfinalfn:regproc! aggfinalextra:bool! aggmfinalextra:bool! aggfinalmodify:char!
          aggmfinalmodify:char! aggsortop:oid! aggtranstype:oid! aggtransspace:int4! aggmtranstype:oid!
          aggmtransspace:int4! agginitval:text aggminitval:text
        pg_am 2601 r oid:oid! amname:name! amhandler:regproc! amtype:char!
        pg_attrdef 2604 r oid:oid! adrelid:oid! adnum:int2! adbin:text!
        pg_attribute 1249 r attrelid:oid! attname:name! atttypid:oid! attstattarget:int4! attlen:int2! attnum:int2!
          attndims:int4! attcacheoff:int4! atttypmod:int4! attbyval:bool! attalign:char! attstorage:char!
          attcompression:char! attnotnull:bool! atthasdef:bool! atthasmissing:bool! attidentity:char! attgenerated:char!
          attisdropped:bool! attislocal:bool! attinhcount:int4! attcollation:oid! attacl:_text attoptions:_text
          attfdwoptions:_text attmissingval:text
        pg_auth_members 1261 r roleid:oid! member:oid! grantor:oid! admin_option:bool!
        pg_available_extensions 12081 v name:name default_version:text installed_version:text comment:text
        pg_cast 2605 r oid:oid! castsource:oid! casttarget:oid! castfunc:oid! castcontext:char! castmethod:char!
        pg_class 1259 r oid:oid! relname:name! relnamespace:oid! reltype:oid! reloftype:oid! relowner:oid! relam:oid!
          relfilenode:oid! reltablespace:oid! relpages:int4! reltuples:float4! relallvisible:int4! reltoastrelid:oid!
          relhasindex:bool! relisshared:bool! relpersistence:char! relkind:char! relnatts:int2! relchecks:int2!
          relhasrules:bool! relhastriggers:bool! relhassubclass:bool! relrowsecurity:bool! relforcerowsecurity:bool!
          relispopulated:bool! relreplident:char! relispartition:bool! relrewrite:oid! relfrozenxid:oid! relminmxid:oid!
          relacl:_text reloptions:_text relpartbound:text
        pg_collation 3456 r oid:oid! collname:name! collnamespace:oid! collowner:oid! collprovider:char!
          collisdeterministic:bool! collencoding:int4! collcollate:text collctype:text colliculocale:text
          collversion:text
        pg_constraint 2606 r oid:oid! conname:name! connamespace:oid! contype:char! condeferrable:bool!
          condeferred:bool! convalidated:bool! conrelid:oid! contypid:oid! conindid:oid! conparentid:oid! confrelid:oid!
          confupdtype:char! confdeltype:char! confmatchtype:char! conislocal:bool! coninhcount:int4! connoinherit:bool!
          conkey:_int2 confkey:_int2 conpfeqop:_oid conppeqop:_oid conffeqop:_oid confdelsetcols:_int2 conexclop:_oid
          conbin:text
        pg_conversion 2607 r oid:oid! conname:name! connamespace:oid! conowner:oid! conforencoding:int4!
          contoencoding:int4! conproc:regproc! condefault:bool!
        pg_database 1262 r oid:oid! datname:name! datdba:oid! encoding:int4! datlocprovider:char! datistemplate:bool!
          datallowconn:bool! datconnlimit:int4! datfrozenxid:oid! datminmxid:oid! dattablespace:oid! datcollate:text!
          datctype:text! daticulocale:text datcollversion:text datacl:_text
        pg_db_role_setting 2964 r setdatabase:oid! setrole:oid! setconfig:_text
        pg_default_acl 826 r oid:oid! defaclrole:oid! defaclnamespace:oid! defaclobjtype:char! defaclacl:_text!
        pg_depend 2608 r classid:oid! objid:oid! objsubid:int4! refclassid:oid! refobjid:oid! refobjsubid:int4!
          deptype:char!
        pg_description 2609 r objoid:oid! classoid:oid! objsubid:int4! description:text!
        pg_enum 3501 r oid:oid! enumtypid:oid! enumsortorder:float4! enumlabel:name!
        pg_event_trigger 3466 r oid:oid! evtname:name! evtevent:name! evtowner:oid! evtfoid:oid! evtenabled:char!
          evttags:_text
        pg_extension 3079 r oid:oid! extname:name! extowner:oid! extnamespace:oid! extrelocatable:bool! extversion:text!
          extconfig:_oid extcondition:_text
        pg_foreign_data_wrapper 2328 r oid:oid! fdwname:name! fdwowner:oid! fdwhandler:oid! fdwvalidator:oid!
          fdwacl:_text fdwoptions:_text
        pg_foreign_server 1417 r oid:oid! srvname:name! srvowner:oid! srvfdw:oid! srvtype:text srvversion:text
          srvacl:_text srvoptions:_text
        pg_foreign_table 3118 r ftrelid:oid! ftserver:oid! ftoptions:_text
        pg_index 2610 r indexrelid:oid! indrelid:oid! indnatts:int2! indnkeyatts:int2! indisunique:bool!
          indnullsnotdistinct:bool! indisprimary:bool! indisexclusion:bool! indimmediate:bool! indisclustered:bool!
          indisvalid:bool! indcheckxmin:bool! indisready:bool! indislive:bool! indisreplident:bool! indkey:int2vector!
          indcollation:oidvector! indclass:oidvector! indoption:int2vector! indexprs:text indpred:text
        pg_indexes 12043 v schemaname:name tablename:name indexname:name tablespace:name indexdef:text
        pg_inherits 2611 r inhrelid:oid! inhparent:oid! inhseqno:int4! inhdetachpending:bool!
        pg_language 2612 r oid:oid! lanname:name! lanowner:oid! lanispl:bool! lanpltrusted:bool! lanplcallfoid:oid!
          laninline:oid! lanvalidator:oid! lanacl:_text
        pg_matviews 12038 v schemaname:name matviewname:name matviewowner:name tablespace:name hasindexes:bool
          ispopulated:bool definition:text
        pg_namespace 2615 r oid:oid! nspname:name! nspowner:oid! nspacl:_text
        pg_opclass 2616 r oid:oid! opcmethod:oid! opcname:name! opcnamespace:oid! opcowner:oid! opcfamily:oid!
          opcintype:oid! opcdefault:bool! opckeytype:oid!
        pg_operator 2617 r oid:oid! oprname:name! oprnamespace:oid! oprowner:oid! oprkind:char! oprcanmerge:bool!
          oprcanhash:bool! oprleft:oid! oprright:oid! oprresult:oid! oprcom:oid! oprnegate:oid! oprcode:regproc!
          oprrest:regproc! oprjoin:regproc!
        pg_partitioned_table 3350 r partrelid:oid! partstrat:char! partnatts:int2! partdefid:oid! partattrs:int2vector!
          partclass:oidvector! partcollation:oidvector! partexprs:text
        pg_policies 12018 v schemaname:name tablename:name policyname:name permissive:text roles:_name cmd:text
          qual:text with_check:text
        pg_policy 3256 r oid:oid! polname:name! polrelid:oid! polcmd:char! polpermissive:bool! polroles:_oid!
          polqual:text polwithcheck:text
        pg_proc 1255 r oid:oid! proname:name! pronamespace:oid! proowner:oid! prolang:oid! procost:float4!
          prorows:float4! provariadic:oid! prosupport:regproc! prokind:char! prosecdef:bool! proleakproof:bool!
          proisstrict:bool! proretset:bool! provolatile:char! proparallel:char! pronargs:int2! pronargdefaults:int2!
          prorettype:oid! proargtypes:oidvector! proallargtypes:_oid proargmodes:_char proargnames:_text
          proargdefaults:text protrftypes:_oid prosrc:text! probin:text prosqlbody:text proconfig:_text proacl:_text
        pg_publication 6104 r oid:oid! pubname:name! pubowner:oid! puballtables:bool! pubinsert:bool! pubupdate:bool!
          pubdelete:bool! pubtruncate:bool! pubviaroot:bool!
        pg_publication_namespace 6237 r oid:oid! pnpubid:oid! pnnspid:oid!
        pg_publication_rel 6106 r oid:oid! prpubid:oid! prrelid:oid! prqual:text prattrs:int2vector
        pg_range 3541 r rngtypid:oid! rngsubtype:oid! rngmultitypid:oid! rngcollation:oid! rngsubopc:oid!
          rngcanonical:regproc! rngsubdiff:regproc!
        pg_rewrite 2618 r oid:oid! rulename:name! ev_class:oid! ev_type:char! ev_enabled:char! is_instead:bool!
          ev_qual:text! ev_action:text!
        pg_roles 12000 v rolname:name rolsuper:bool rolinherit:bool rolcreaterole:bool rolcreatedb:bool rolcanlogin:bool
          rolreplication:bool rolconnlimit:int4 rolpassword:text rolvaliduntil:timestamptz rolbypassrls:bool
          rolconfig:_text oid:oid
        pg_sequence 2224 r seqrelid:oid! seqtypid:oid! seqstart:int8! seqincrement:int8! seqmax:int8! seqmin:int8!
          seqcache:int8! seqcycle:bool!
        pg_sequences 12048 v schemaname:name sequencename:name sequenceowner:name data_type:regtype start_value:int8
          min_value:int8 max_value:int8 increment_by:int8 cycle:bool cache_size:int8 last_value:int8
        pg_settings 12104 v name:text setting:text unit:text category:text short_desc:text extra_desc:text context:text
          vartype:text source:text min_val:text max_val:text enumvals:_text boot_val:text reset_val:text sourcefile:text
          sourceline:int4 pending_restart:bool
        pg_shdescription 2396 r objoid:oid! classoid:oid! description:text!
        pg_stat_user_tables 12161 v relid:oid schemaname:name relname:name seq_scan:int8 seq_tup_read:int8 idx_scan:int8
          idx_tup_fetch:int8 n_tup_ins:int8 n_tup_upd:int8 n_tup_del:int8 n_tup_hot_upd:int8 n_live_tup:int8
          n_dead_tup:int8 n_mod_since_analyze:int8 n_ins_since_vacuum:int8 last_vacuum:timestamptz
          last_autovacuum:timestamptz last_analyze:timestamptz last_autoanalyze:timestamptz vacuum_count:int8
          autovacuum_count:int8 analyze_count:int8 autoanalyze_count:int8
        pg_statistic_ext 3381 r oid:oid! stxrelid:oid! stxname:name! stxnamespace:oid! stxowner:oid! stxstattarget:int4!
          stxkeys:int2vector! stxkind:_char! stxexprs:text
        pg_tables 12033 v schemaname:name tablename:name tableowner:name tablespace:name hasindexes:bool hasrules:bool
          hastriggers:bool rowsecurity:bool
        pg_tablespace 1213 r oid:oid! spcname:name! spcowner:oid! spcacl:_text spcoptions:_text
        pg_trigger 2620 r oid:oid! tgrelid:oid! tgparentid:oid! tgname:name! tgfoid:oid! tgtype:int2! tgenabled:char!
          tgisinternal:bool! tgconstrrelid:oid! tgconstrindid:oid! tgconstraint:oid! tgdeferrable:bool!
          tginitdeferred:bool! tgnargs:int2! tgattr:int2vector! tgargs:bytea! tgqual:text tgoldtable:name
          tgnewtable:name
        pg_type 1247 r oid:oid! typname:name! typnamespace:oid! typowner:oid! typlen:int2! typbyval:bool! typtype:char!
          typcategory:char! typispreferred:bool! typisdefined:bool! typdelim:char! typrelid:oid! typsubscript:regproc!
          typelem:oid! typarray:oid! typinput:regproc! typoutput:regproc! typreceive:regproc! typsend:regproc!
          typmodin:regproc! typmodout:regproc! typanalyze:regproc! typalign:char! typstorage:char! typnotnull:bool!
          typbasetype:oid! typtypmod:int4! typndims:int4! typcollation:oid! typdefaultbin:text typdefault:text
          typacl:_text
        pg_user 12014 v usename:name usesysid:oid usecreatedb:bool usesuper:bool userepl:bool usebypassrls:bool
          passwd:text valuntil:timestamptz useconfig:_text
        pg_views 12028 v schemaname:name viewname:name viewowner:name definition:text
        information_schema.columns 13295 v table_catalog:name table_schema:name table_name:name column_name:name
          ordinal_position:int4 column_default:text is_nullable:text data_type:text character_maximum_length:int4
          character_octet_length:int4 numeric_precision:int4 numeric_precision_radix:int4 numeric_scale:int4
          datetime_precision:int4 interval_type:text interval_precision:int4 character_set_catalog:name
          character_set_schema:name character_set_name:name collation_catalog:name collation_schema:name
          collation_name:name domain_catalog:name domain_schema:name domain_name:name udt_catalog:name udt_schema:name
          udt_name:name scope_catalog:name scope_schema:name scope_name:name maximum_cardinality:int4
          dtd_identifier:name is_self_referencing:text is_identity:text identity_generation:text identity_start:text
          identity_increment:text identity_maximum:text identity_minimum:text identity_cycle:text is_generated:text
          generation_expression:text is_updatable:text
        information_schema.constraint_column_usage 13300 v table_catalog:name table_schema:name table_name:name
          column_name:name constraint_catalog:name constraint_schema:name constraint_name:name
        information_schema.key_column_usage 13329 v constraint_catalog:name constraint_schema:name constraint_name:name
          table_catalog:name table_schema:name table_name:name column_name:name ordinal_position:int4
          position_in_unique_constraint:int4
        information_schema.referential_constraints 13339 v constraint_catalog:name constraint_schema:name
          constraint_name:name unique_constraint_catalog:name unique_constraint_schema:name unique_constraint_name:name
          match_option:text update_rule:text delete_rule:text
        information_schema.routines 13377 v specific_catalog:name specific_schema:name specific_name:name
          routine_catalog:name routine_schema:name routine_name:name routine_type:text module_catalog:name
          module_schema:name module_name:name udt_catalog:name udt_schema:name udt_name:name data_type:text
          character_maximum_length:int4 character_octet_length:int4 character_set_catalog:name character_set_schema:name
          character_set_name:name collation_catalog:name collation_schema:name collation_name:name
          numeric_precision:int4 numeric_precision_radix:int4 numeric_scale:int4 datetime_precision:int4
          interval_type:text interval_precision:int4 type_udt_catalog:name type_udt_schema:name type_udt_name:name
          scope_catalog:name scope_schema:name scope_name:name maximum_cardinality:int4 dtd_identifier:name
          routine_body:text routine_definition:text external_name:text external_language:text parameter_style:text
          is_deterministic:text sql_data_access:text is_null_call:text sql_path:text schema_level_routine:text
          max_dynamic_result_sets:int4 is_user_defined_cast:text is_implicitly_invocable:text security_type:text
          to_sql_specific_catalog:name to_sql_specific_schema:name to_sql_specific_name:name as_locator:text
          created:timestamptz last_altered:timestamptz new_savepoint_level:text is_udt_dependent:text
          result_cast_from_data_type:text result_cast_as_locator:text result_cast_char_max_length:int4
          result_cast_char_octet_length:int4 result_cast_char_set_catalog:name result_cast_char_set_schema:name
          result_cast_char_set_name:name result_cast_collation_catalog:name result_cast_collation_schema:name
          result_cast_collation_name:name result_cast_numeric_precision:int4 result_cast_numeric_precision_radix:int4
          result_cast_numeric_scale:int4 result_cast_datetime_precision:int4 result_cast_interval_type:text
          result_cast_interval_precision:int4 result_cast_type_udt_catalog:name result_cast_type_udt_schema:name
          result_cast_type_udt_name:name result_cast_scope_catalog:name result_cast_scope_schema:name
          result_cast_scope_name:name result_cast_maximum_cardinality:int4 result_cast_dtd_identifier:name
        information_schema.schemata 13382 v catalog_name:name schema_name:name schema_owner:name
          default_character_set_catalog:name default_character_set_schema:name default_character_set_name:name
          sql_path:text
        information_schema.sequences 13386 v sequence_catalog:name sequence_schema:name sequence_name:name
          data_type:text numeric_precision:int4 numeric_precision_radix:int4 numeric_scale:int4 start_value:text
          minimum_value:text maximum_value:text increment:text cycle_option:text
        information_schema.table_constraints 13411 v constraint_catalog:name constraint_schema:name constraint_name:name
          table_catalog:name table_schema:name table_name:name constraint_type:text is_deferrable:text
          initially_deferred:text enforced:text nulls_distinct:text
        information_schema.tables 13425 v table_catalog:name table_schema:name table_name:name table_type:text
          self_referencing_column_name:name reference_generation:text user_defined_type_catalog:name
          user_defined_type_schema:name user_defined_type_name:name is_insertable_into:text is_typed:text
          commit_action:text
        information_schema.triggers 13440 v trigger_catalog:name trigger_schema:name trigger_name:name
          event_manipulation:text event_object_catalog:name event_object_schema:name event_object_table:name
          action_order:int4 action_condition:text action_statement:text action_orientation:text action_timing:text
          action_reference_old_table:name action_reference_new_table:name action_reference_old_row:name
          action_reference_new_row:name created:timestamptz
        information_schema.views 13483 v table_catalog:name table_schema:name table_name:name view_definition:text
          check_option:text is_updatable:text is_insertable_into:text is_trigger_updatable:text
          is_trigger_deletable:text is_trigger_insertable_into:text
        """;
}
