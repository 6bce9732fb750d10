using System.Collections.Immutable;
using Millrace.Base.Config;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The parameters of a connection. A value that the server would not honour is refused.</summary>
internal sealed class PgSettings(string user, Compatibility server)
{
    /// <summary>The release of PostgreSQL whose catalog queries clients are to send.</summary>
    public const string Version = "15.0";

    public const string RepeatableRead = "repeatable read", Serializable = "serializable";

    private const string MaterializedViews = "millrace.list_materialized_views";
    private const string OneMoment = "millrace.require_one_moment";
    private const string Auto = "auto";
    private const int MaxCustom = 100, MaxValueLength = 10_000;

    /// <summary>These tune PostgreSQL's planner, locks and log, and so change no result.</summary>
    private const string WithoutEffect = "jit=off work_mem=4MB maintenance_work_mem=64MB temp_buffers=8MB "
        + "lock_timeout=0 synchronous_commit=on row_security=on check_function_bodies=on plan_cache_mode=auto "
        + "enable_seqscan=on enable_indexscan=on enable_nestloop=on enable_hashjoin=on enable_mergejoin=on "
        + "random_page_cost=4 max_parallel_workers_per_gather=0 join_collapse_limit=8 from_collapse_limit=8 "
        + "escape_string_warning=on xmloption=content default_table_access_method=heap default_tablespace= "
        + "log_statement=none log_min_duration_statement=-1 lc_messages=C lc_monetary=C";

    private static readonly string Release = typeof(PgSettings).Assembly.GetName().Version!.ToString(3);

    private static readonly Dictionary<string, Definition> Known = new Definition[]
    {
        new("application_name", "", true, text => text[..Math.Min(text.Length, 63)]),
        Only("client_encoding", "UTF8", true, "utf-8", "'utf-8'", "'utf8'", "unicode", "sql_ascii"),
        Only("DateStyle", "ISO, MDY", true, "iso", "iso,mdy", "iso, ymd", "iso, dmy"),
        new("TimeZone", SqlTimeZone.Utc.Name, true, text => ZoneOf(text).Name),
        Only("IntervalStyle", "postgres", true), Only("standard_conforming_strings", "on", true, "true"),
        Only("integer_datetimes", "on", true), Only("server_encoding", "UTF8", true),
        Only("server_version", Version, true), Only("millrace_version", Release, true),
        Only("is_superuser", "off", true), Only("in_hot_standby", "off", true),
        Only("server_version_num", "150000"), Only("bytea_output", "hex"), Only("max_identifier_length", "200"),
        Only("max_index_keys", "1600"), Only("extra_float_digits", "1", false, "2", "3"),
        Only("lc_collate", "C"), Only("lc_ctype", "C"), Only("lc_numeric", "C"), Only("lc_time", "C"),
        Only("role", "none"), Only("array_nulls", "on"), Only("transform_null_equals", "off"),
        Only("idle_in_transaction_session_timeout", "0"), Only("idle_session_timeout", "0"),
        Only("transaction_deferrable", "off"), Only("default_transaction_deferrable", "off"),
        new("transaction_isolation", "read committed", false, Isolation),
        new("default_transaction_isolation", "read committed", false, Isolation),
        new("search_path", "public", false, text => text),
        new(MaterializedViews, Auto, false, SwitchOrAuto), new(OneMoment, "off", false, SwitchOrAuto),
        new("default_transaction_read_only", "off", true, Switch), new("transaction_read_only", "off", false, Switch),
        new("statement_timeout", "0", false, text => Milliseconds(text) is >= 0 and <= int.MaxValue ? text : null),
        new("client_min_messages", "notice", false,
            text => text.ToLowerInvariant() is ("log" or "notice" or "warning" or "error") and var it ? it : null),
    }.Concat(WithoutEffect.Split(' ').Select(it => it.Split('=')).Select(it => Any(it[0], it[1])))
        .ToDictionary(it => it.Name, StringComparer.OrdinalIgnoreCase);

    /// <summary>Those with a dot in their names, which applications define for themselves.</summary>
    private readonly Dictionary<string, Definition> _custom = new(StringComparer.OrdinalIgnoreCase);
    private readonly Dictionary<string, string> _initial = [], _reported = [];
    private Changes? _reportedChanges;
    private (string? Text, string[] Schemas) _path = (null, []);

    /// <summary>What SET has changed. A savepoint keeps it, and a rollback puts it back.</summary>
    public Changes Changed { get; set; } = new([], []);

    public Action<string> Warn { get; set; } = _ => { };

    public static string LongVersion => $"PostgreSQL {Version} (Millrace {Release})";

    public IEnumerable<(string Name, string Value)> All => Known.Keys.Order().Select(name => (name, this[name]));

    public bool IsReadOnly => this["transaction_read_only"] == "on";

    public bool IsRepeatableRead => this["transaction_isolation"] is RepeatableRead or Serializable;

    public bool IsSerializable => this["transaction_isolation"] == Serializable;

    public IReadOnlyList<string> SearchPath
    {
        get
        {
            if (this["search_path"] is var text && text != _path.Text)
                _path = (text, [.. text.Split(',', StringSplitOptions.TrimEntries).Select(SchemaOf)]);
            return _path.Schemas;
        }
    }

    /// <summary>
    /// Whether information_schema has materialized views. Metabase adds their columns from pg_class, as it must on
    /// PostgreSQL, and would get each twice.
    /// </summary>
    public bool ListsMaterializedViews => this[MaterializedViews] == Auto
        ? !this["application_name"].StartsWith("Metabase", StringComparison.Ordinal) : this[MaterializedViews] == "on";

    /// <inheritdoc cref="Sessions.SessionContext.RequiresOneMoment"/>
    public bool? RequiresOneMoment => IsChosen(OneMoment) && this[OneMoment] != Auto ? this[OneMoment] == "on" : null;

    /// <summary>Null if the client has set no zone.</summary>
    public SqlTimeZone? ChosenZone => IsChosen("TimeZone") ? TimeZone : null;

    public SqlTimeZone TimeZone => this["TimeZone"] is var name && field?.Name == name ? field : field = ZoneOf(name);

    public bool ShowsNotices => this["client_min_messages"] is "log" or "notice";

    public bool ShowsWarnings => this["client_min_messages"] != "error";

    /// <summary>Null for no limit.</summary>
    public TimeSpan? StatementTimeout =>
        Milliseconds(this["statement_timeout"]) is > 0 and var limit ? TimeSpan.FromMilliseconds(limit) : null;

    public string this[string name] => NameOf(name) is var key
        && (Changed.Local.GetValueOrDefault(key) ?? Changed.Session.GetValueOrDefault(key)) is { } value ? value
        : IsOfTransaction(key) ? this[$"default_{key}"] : InitialValue(key);

    public bool Has(string name) => Known.ContainsKey(name) || _custom.ContainsKey(name);

    /// <summary>The name as PostgreSQL spells it.</summary>
    public string NameOf(string name) => Require(name).Name;

    /// <summary>The value to which RESET returns.</summary>
    public string InitialValue(string name) => _initial.GetValueOrDefault(NameOf(name)) ?? DefaultOf(Require(name));

    /// <summary>Sets a parameter of the startup message.</summary>
    public void Start(string name, string value)
    {
        Define(name);
        _initial[NameOf(name)] = Checked(name, value);
    }

    /// <param name="value">Null for the initial value.</param>
    /// <param name="isLocal">Whether it lasts only until the transaction ends.</param>
    public void Set(string name, string? value, bool isLocal = false)
    {
        Define(name);
        var key = NameOf(name);
        value = value is null ? null : Checked(name, value);
        var (session, local) = Changed;
        Changed = value switch
        {
            null when IsOfTransaction(key) => new(session, local.Remove(key)),
            _ when isLocal || IsOfTransaction(key) => new(session, local.SetItem(key, value ?? InitialValue(key))),
            null => new(session.Remove(key), local.Remove(key)),
            _ => new(session.SetItem(key, value), local.Remove(key)),
        };
    }

    public void EndTransaction() => Changed = Changed.Local.IsEmpty ? Changed : Changed with { Local = [] };

    public void Reset() => Changed = new([], []);

    /// <summary>Writes a ParameterStatus for each reported parameter that the client does not know yet.</summary>
    public void Report(PgStream to)
    {
        if (ReferenceEquals(Changed, _reportedChanges))
            return;
        _reportedChanges = Changed;
        foreach (var (name, value) in Known.Values.Where(it => it.IsReported).Select(it => (it.Name, this[it.Name]))
            .Append(("session_authorization", user)))
        {
            if (_reported.GetValueOrDefault(name) != value)
                to.Begin('S').Text(name).Text(_reported[name] = value).End();
        }
    }

    private static SqlTimeZone ZoneOf(string text) => SqlTimeZone.OfSetting(text)
        ?? throw new SqlException(SqlState.InvalidParameter, $"invalid value for parameter \"TimeZone\": \"{text}\"")
        {
            Hint = "Use a name such as 'UTC' or 'America/New_York'.",
        };

    private static bool IsOfTransaction(string key) => key.StartsWith("transaction_", StringComparison.Ordinal);

    private static string? Isolation(string text) => text.ToLowerInvariant()
        is ("read uncommitted" or "read committed" or RepeatableRead or Serializable) and var level ? level : null;

    private static Definition Any(string name, string value) => new(name, value, IsReported: false, text => text);

    private bool IsChosen(string key) =>
        Changed.Local.ContainsKey(key) || Changed.Session.ContainsKey(key) || _initial.ContainsKey(key);

    private string DefaultOf(Definition known) =>
        known.Name == OneMoment && server.RequiresOneMoment ? Auto : known.Default;

    private Definition Require(string name) => _custom.GetValueOrDefault(name)
        ?? Known.GetValueOrDefault(name switch
        {
            "time zone" => "TimeZone",
            "transaction isolation level" => "transaction_isolation",
            _ => name,
        }) ?? throw new SqlException(SqlState.UndefinedObject, $"unrecognized configuration parameter \"{name}\"")
        {
            Hint = SqlException.Nearest(name, Known.Keys.Concat(["tables", "streams", "views", "queries", "sinks"])),
        };

    private string SchemaOf(string written) => written switch
    {
        "$user" or "\"$user\"" => user,
        ['"', .. var quoted, '"'] => quoted.Replace("\"\"", "\"", StringComparison.Ordinal),
        _ => written.ToLowerInvariant(),
    };

    private void Define(string name)
    {
        if (Has(name) || !name.Contains('.') || name.StartsWith("millrace.", StringComparison.OrdinalIgnoreCase))
            return;
        if (_custom.Count >= MaxCustom || name.Length > MaxValueLength)
            throw new SqlException(SqlState.LimitExceeded, $"a session may define {MaxCustom} parameters");
        _custom[name] = Any(name, "");
    }

    private string Checked(string name, string value)
    {
        if (value.Length > MaxValueLength)
            throw new SqlException(SqlState.LimitExceeded, $"a parameter may have {MaxValueLength} characters");
        var known = Require(name);

        // Release 0.2.0 accepted the other orders, so they are not refused.
        if (known.Name == "DateStyle" && value.ToLowerInvariant() is "iso, ymd" or "iso, dmy")
            Warn("the order of DateStyle has no effect: '01/02/2024' is always January 2");
        return known.Check(value) ?? throw SqlException.Unsupported(
            $"{known.Name} = '{value}'", hint: $"The default is '{DefaultOf(known)}'.");
    }

    private static Definition Only(string name, string value, bool isReported = false, params string[] synonyms) =>
        new(name, value, isReported,
            text => synonyms.Append(value).Contains(text, StringComparer.OrdinalIgnoreCase) ? value : null);

    private static string? SwitchOrAuto(string text) => text == Auto ? text : Switch(text);

    private static string? Switch(string text) => text.ToLowerInvariant() switch
    {
        "on" or "true" or "yes" or "1" => "on",
        "off" or "false" or "no" or "0" => "off",
        _ => null,
    };

    private static long Milliseconds(string text) => long.TryParse(text, out var count) ? count
        : Times.TryParseInterval(text, out var micros) ? micros / Times.Millisecond : -1;

    /// <param name="Local">The values that last only until the transaction ends.</param>
    public sealed record Changes(
        ImmutableDictionary<string, string> Session, ImmutableDictionary<string, string> Local);

    /// <param name="IsReported">Whether each change is reported to the client.</param>
    /// <param name="Check">Returns the value as it is shown; null if it is refused.</param>
    private sealed record Definition(string Name, string Default, bool IsReported, Func<string, string?> Check);
}
