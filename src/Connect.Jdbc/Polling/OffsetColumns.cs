using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>
/// The columns by which a table is polled, and the SQL that compares them; none in bulk mode. Its positions are on the
/// timestamp column's own clock, and stored offsets are instants. Immutable.
/// </summary>
internal sealed class OffsetColumns
{
    public const string OtherZone = "time_zone";

    /// <summary>The member of an offset that names the columns which it is a position in.</summary>
    private const string NamesMember = "columns";

    /// <summary>The member of a query's offset with a hash of the query.</summary>
    private const string QueryMember = "query_hash";

    private readonly SourceSession _session;
    private readonly PolledTable _table;
    private readonly List<ResultColumn> _columns;
    private readonly List<int> _times = [];
    private readonly int? _number;
    private readonly bool _isLocal;

    /// <exception cref="ConnectorException">A column is missing, or cannot be an offset.</exception>
    public OffsetColumns(SourceSession session, PolledTable table, List<ResultColumn> columns)
    {
        (_session, _table, _columns) = (session, table, columns);
        if (Settings.UsesTimestamp)
        {
            _times.AddRange(Settings.Timestamps.Of(table).Select(name => IndexOf(name, Settings.Timestamps)));
            var kinds = _times.Select(index => columns[index].Type.Kind).Distinct().ToList();
            if (kinds is not [LogicalKind.Timestamp or LogicalKind.ZonedTimestamp])
                throw Unfit(_times, "must be timestamps, either all with or all without a time zone",
                    $"correct {Settings.Timestamps.Property}, or cast them in a query");
            _isLocal = kinds[0] == LogicalKind.Timestamp;
            RequireValues(_times);
        }
        if (!Settings.UsesIncrementing)
            return;
        var number = Settings.Incrementing.Of(table) is [var given] ? IndexOf(given, Settings.Incrementing)
            : columns.FindIndex(column => column.IsAutoIncrement);
        if (number < 0)
            throw new ConnectorException($"{table.Label} has no auto-increment column", "set incrementing.column.name");
        if (columns[number].Type
            is not ({ Kind: LogicalKind.Integer } or { Kind: LogicalKind.Decimal, Scale: not > 0 }))
            throw Unfit([number], "must be whole numbers", $"correct {Settings.Incrementing.Property}");
        RequireValues([number]);
        _number = number;
    }

    /// <summary>The incrementing column in SQL; null if the mode has none.</summary>
    public string? Number => _number is { } index ? Quoted(index) : null;

    /// <summary>The sort order; empty in bulk mode.</summary>
    public string Order => string.Join(", ", new[] { Time, Number }.OfType<string>());

    private PollingSettings Settings => _session.Settings;

    private string? Time => _times switch
    {
        [] => null,
        [var only] => Quoted(only),
        _ => $"COALESCE({string.Join(", ", _times.Select(Quoted))})",
    };

    /// <summary>The database's time on the column's clock. It is whole seconds, which every column can hold.</summary>
    /// <remarks>As in Confluent's connector, MySQL's local times are compared with the server's own clock.</remarks>
    public long NowMicros(DatabaseClock clock) => PollPosition.MicrosPerSecond * (clock.Seconds
        + (!_isLocal ? 0 : Settings.IsMySql ? clock.OffsetSeconds : Settings.Zone.OffsetAt(clock.Seconds)));

    public IEnumerable<Finding> Findings(DatabaseClock clock) =>
        !_isLocal || clock.OffsetSeconds == Settings.Zone.OffsetAt(clock.Seconds) ? [] :
        [
            new Finding(OtherZone, $"{_table.Label}: the server's time zone is not db.timezone, so times that the "
                + "server writes are misread, and rows may be late or missed", "set db.timezone to the zone in which "
                + "the timestamps are written")
            { Severity = Severity.Hint, Table = _table.FullName },
        ];

    /// <exception cref="FormatException">The row has no position.</exception>
    public PollPosition PositionOf(object[] row)
    {
        long? micros = null;
        for (var i = 0; i < _times.Count && micros is null; i++)
            micros = row[_times[i]] is string text ? ColumnValues.TimeOf(text).ToUtc().Micros : null;
        if (_number is not { } index)
            return new(micros, null);
        return row[index] is string digits && long.TryParse(digits, NumberStyles.Number, CultureInfo.InvariantCulture,
            out var number) ? new(micros, number)
            : throw new FormatException($"{_columns[index].Name} is NULL, or no whole number of at most 64 bits");
    }

    /// <summary>The condition for the rows after a position whose timestamp is before a limit.</summary>
    public string After(PollPosition position, long limitMicros)
    {
        if (Time is null)
            return position.Number is null ? $"{Number} IS NOT NULL" : Compared(">", position);
        var before = $"{Time} < {Literal(limitMicros)}";
        if (position.Micros is not { } micros)
            return before;
        var last = Literal(micros);
        return Number is null ? $"{before} AND {Time} > {last}"
            : position.Number is null ? $"{before} AND {Time} >= {last}"
            : $"{before} AND {Time} >= {last} AND ({Time} > {last} OR {Compared(">", position)})";
    }

    /// <summary>The condition for the rows that have a position.</summary>
    public string At(PollPosition position) => Time is null ? Compared("=", position)
        : $"{Time} = {Literal(position.Micros!.Value)}" + (Number is null ? "" : $" AND {Compared("=", position)}");

    /// <summary>The condition for the row of a position, also after updates that have given it a later time.</summary>
    public string AtOrUpdated(PollPosition position) => Time is null ? Compared("=", position)
        : $"{Time} >= {Literal(position.Micros!.Value)}" + (Number is null ? "" : $" AND {Compared("=", position)}");

    /// <summary>The condition for the rows that are older than a position's.</summary>
    public string Before(PollPosition position) =>
        Time is null ? Compared("<", position) : $"{Time} < {Literal(position.Micros!.Value)}";

    /// <summary>The position of an instant.</summary>
    public PollPosition OnOwnClock(PollPosition stored) =>
        _isLocal ? stored.Converted(instant => instant + Settings.Zone.OffsetAt(instant)) : stored;

    /// <exception cref="ConnectorException">The offset is malformed, or is one of other columns.</exception>
    public PollPosition PositionOf(JsonObject offset)
    {
        const string Remedy = "stop the connector, and set or reset its offsets";
        if (offset[NamesMember]?.ToString() is { } stored && stored != Names)
            throw new ConnectorException(
                $"the offset of {_table.Label} is a position in {stored}, and it is now polled by {Names}",
                $"restore the mode and the columns, or {Remedy}");
        try
        {
            return OnOwnClock(PollPosition.Parse(offset));
        }
        catch (FormatException e)
        {
            throw new ConnectorException($"the offset of {_table.Label} is invalid: {e.Message}", Remedy, e);
        }
    }

    public JsonObject OffsetOf(PollPosition position)
    {
        var offset = (_isLocal ? position.Converted(Settings.Zone.InstantOf) : position).ToJson();
        offset[NamesMember] = Names;
        if (QueryHash is { } hash)
            offset[QueryMember] = hash;
        return offset;
    }

    /// <summary>Whether an offset was stored for another query. One of Confluent's connector does not say.</summary>
    public bool IsOfOtherQuery(JsonObject offset) => offset[QueryMember] is { } stored && $"{stored}" != QueryHash;

    /// <summary>It is short, so that it does not confirm a guess of query.masked.</summary>
    private string? QueryHash => Settings.Query is not { } query ? null
        : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(query)), 0, 2);

    private string Names => NamesOf(_number is { } index ? _times.Append(index) : _times);

    private string NamesOf(IEnumerable<int> indexes) => string.Join(',', indexes.Select(i => _columns[i].Name));

    private string Quoted(int index) => _session.Dialect.Quote(_columns[index].Name);

    private string Compared(string comparison, PollPosition position) =>
        string.Create(CultureInfo.InvariantCulture, $"{Number} {comparison} {position.Number}");

    private string Literal(long micros)
    {
        var seconds = Gregorian.Floor(micros, PollPosition.MicrosPerSecond);
        var nanos = (int)(micros - seconds * PollPosition.MicrosPerSecond) * 1000;
        var text = new Temporal(LogicalKind.Timestamp, seconds, nanos, null).ToString().Replace('T', ' ');
        return _isLocal || Settings.IsMySql ? $"'{text}'" : $"'{text}+00'";
    }

    /// <summary>Finds a column by its exact name, or else without regard to case.</summary>
    private int IndexOf(string name, ColumnMapping mapping)
    {
        var similar = _columns.FindAll(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        var found = similar is [var only] ? only : similar.Find(column => column.Name == name);
        return found is not null ? _columns.IndexOf(found) : throw new ConnectorException(
            $"{_table.Label} has no column {name}", $"correct {mapping.Property}; a query must select the column");
    }

    private void RequireValues(List<int> indexes)
    {
        var isChecked = _table.Name is not null && Settings.Config[PollingProperties.ValidateNonNull];
        if (isChecked && indexes.TrueForAll(index => _columns[index].AllowsNull))
            throw Unfit(indexes, "may be NULL, and such rows are never read",
                "make a column NOT NULL, or accept this with validate.non.null=false");
    }

    private ConnectorException Unfit(List<int> indexes, string problem, string remedy) =>
        new($"the values of {NamesOf(indexes)} in {_table.Label} {problem}", remedy);
}
