using Millrace.Schemas.Tables;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <param name="Source">The source that stores its tables; null until a released one does.</param>
internal sealed record SourceDatabase(string? Source, DatabaseFacts Facts)
{
    /// <summary>Whether the source has the option native_semantics.</summary>
    public bool IsNative { get; init; }

    /// <summary>Whether its columns have their <see cref="SqlType.Declared"/> names.</summary>
    public bool ShowsTypes { get; init; }
}

/// <summary>
/// The time zone and the default collation under which one query is bound, and what the query has used of them.
/// Every cast can need them, so they are ambient during the binding, as a session's settings are in PostgreSQL.
/// An expression captures what it needs, and never reads them when it runs. Unchanged once its query is bound.
/// </summary>
/// <param name="sessionZone">Null for a stored query, which has its source's zone, or else UTC.</param>
internal sealed class Meaning(SqlTimeZone? sessionZone)
{
    /// <summary>The binding of deep views continues on another thread.</summary>
    private static readonly AsyncLocal<Meaning?> Applied = new();

    private bool _hasAnswered;

    /// <summary>Outside <see cref="Apply"/> it is UTC, and text without a collation is ordered by its bytes.</summary>
    public static Meaning Current => Applied.Value ?? new(SqlTimeZone.Utc);

    /// <summary>The database of the first source that the query reads.</summary>
    public SourceDatabase? Database { get; private set; }

    /// <summary>The zone that the reading session has set, for the views that are not materialized.</summary>
    public SqlTimeZone? ChosenZone { get; init; }

    /// <summary>Whether the source's zone and collations have no effect.</summary>
    public bool IgnoresSource { get; init; }

    /// <summary>Whether it is that of an earlier release's query, to which no text is an infinite time.</summary>
    public bool IsReleased { get; init; }

    /// <inheritdoc cref="Planning.BindContext.ShowsTypes"/>
    public bool ServerShowsTypes { get; init; }

    /// <summary>Whether clients see the declared types of the result, and where its columns come from.</summary>
    public bool ShowsTypes => !IgnoresSource && (Database?.ShowsTypes ?? ServerShowsTypes);

    /// <summary>Whether a part of the query was bound before its source was known.</summary>
    public bool IsStale { get; private set; }

    /// <summary>The zone on which the result depends; null if it depends on none.</summary>
    public SqlTimeZone? UsedZone { get; private set; }

    /// <summary>Names what makes the result another than in UTC and by bytes. The catalog stores these texts.</summary>
    public SortedSet<string> Uses => field ??= new(StringComparer.Ordinal);

    /// <summary>The references to the secrets with which it computes. Its caller needs the right to each.</summary>
    public HashSet<string> Secrets => field ??= [];

    /// <summary>Why the result can differ from that of the source, each with a remedy.</summary>
    public SortedSet<string> Differences => field ??= new(StringComparer.Ordinal);

    /// <summary>
    /// The finding's code for each of the <see cref="Differences"/> that arises in this query, and not in a
    /// materialized view that it reads.
    /// </summary>
    public SortedDictionary<string, string> Codes => field ??= new(StringComparer.Ordinal);

    /// <param name="code">A code of <see cref="SqlFinding"/>.</param>
    public void Note(string code, string difference)
    {
        Differences.Add(difference);
        Codes[difference] = code;
    }

    /// <summary>Takes the differences of a query that is computed as a part of this one.</summary>
    public void NoteAllOf(Meaning part)
    {
        foreach (var (difference, code) in part.Codes)
            Note(code, difference);
    }

    /// <summary>Returns the database whose meaning applies, if any.</summary>
    public DatabaseFacts? Source()
    {
        _hasAnswered = true;
        return IgnoresSource ? null : Database?.Facts;
    }

    /// <summary>Gives a type that the query names or constructs the name by which clients know it.</summary>
    public SqlType Declared(SqlType type) => ShowsTypes ? type.AsDeclared() : type;

    /// <summary>Returns the collation of text that has none of its own.</summary>
    public Collation? DefaultCollation() => Collation.DefaultOf(Source());

    /// <summary>Returns the zone, for an expression that depends on it.</summary>
    public SqlTimeZone Zone()
    {
        UsedZone ??= sessionZone ?? ZoneOfSource();
        if (!UsedZone.IsUtc)
            Uses.Add($"the time zone {UsedZone.Name}");
        return UsedZone;
    }

    /// <summary>Whether the zone is another than UTC. Asking does not make the result depend on it.</summary>
    public bool HasZone() => !(sessionZone ?? ZoneOfSource()).IsUtc;

    /// <summary>Notes that the query reads a source.</summary>
    public Meaning Read(SourceDatabase? database)
    {
        IsStale |= Database is null && database is not null && _hasAnswered && !IgnoresSource;
        Database ??= database;
        return this;
    }

    /// <summary>The same meaning, for another binding of its query.</summary>
    public Meaning Renewed() => Renewed(sessionZone, ChosenZone);

    /// <summary>The meaning of a view that is not materialized, as a part of another query.</summary>
    /// <param name="takesZone">Whether the reader's <see cref="ChosenZone"/> replaces the source's zone.</param>
    public Meaning RenewedFor(Meaning reader, bool takesZone) =>
        Renewed(takesZone ? reader.ChosenZone : null, reader.ChosenZone);

    public T Apply<T>(Func<T> bind)
    {
        var outer = Applied.Value;
        Applied.Value = this;
        try
        {
            return bind();
        }
        finally
        {
            Applied.Value = outer;
        }
    }

    public override string ToString() => string.Join(" and ", Uses);

    private Meaning Renewed(SqlTimeZone? zone, SqlTimeZone? chosen) => new Meaning(zone)
    {
        IgnoresSource = IgnoresSource,
        IsReleased = IsReleased,
        ChosenZone = chosen,
        ServerShowsTypes = ServerShowsTypes,
    }.Read(Database);

    private SqlTimeZone ZoneOfSource()
    {
        if (Source() is not { TimeZone: { } name } source)
            return SqlTimeZone.Utc;

        // MySQL's offsets count eastward. Of its system's zone it gives only the abbreviation of one season.
        var isSetting = source.Product == "postgresql" || name == SqlTimeZone.Utc.Name || name.Contains('/');
        if ((isSetting ? SqlTimeZone.OfSetting(name) : DateTimeText.ParseOffset(name)) is { } zone)
            return zone;
        Note(SqlFinding.SettingsIgnored,
            $"its time zone \"{name}\" is unknown here, so UTC is used. Name a zone with AT TIME ZONE");
        return SqlTimeZone.Utc;
    }
}
