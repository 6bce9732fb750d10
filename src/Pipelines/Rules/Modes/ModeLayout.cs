using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// How a target's table holds the versions of a mode. A history's key ends with the time at which a version ends, so
/// the latest version of a row is at a known key, and is read like a mirror's row. In a shared table the key begins
/// with the source's name, and a mirror has the columns of soft deletes. Immutable.
/// </summary>
internal sealed class ModeLayout
{
    public const string Deleted = "_deleted", Current = "_current";

    private const string Uncertain = "_uncertain", ChangeColumn = "_change_id";
    private const string ChangedAt = "_changed_at", ValidFrom = "_valid_from";
    private const string InstantType = "timestamp with time zone";

    private static readonly Schema Instant = SchemaTypes.ZonedTimestamp;
    private static readonly DataType Printed = new(LogicalKind.String);

    /// <summary>The end of a latest version. It is within the years of every target.</summary>
    private static readonly Value NoEnd = Value.Of("2200-01-01T00:00:00Z");

    private static readonly AddedColumn[] OfBoth =
    [
        new(Deleted, Schema.Boolean, "boolean"),
        new(Uncertain, Schema.Boolean, "boolean"),
        new(ChangeColumn, Schema.String, "text"),
    ];

    private static readonly AddedColumn[] OfSoftDeletes = [.. OfBoth, new(ChangedAt, Instant, InstantType)];

    private static readonly AddedColumn[] OfHistory =
    [
        .. OfBoth,
        new(ValidFrom, Instant, InstantType),
        new("_valid_to", Instant, InstantType) { IsKey = true },
        new(Current, Schema.Boolean, "boolean"),
    ];

    private static readonly AddedColumn OfSource =
        new(IRowScanner.SourceColumn, Schema.String, "text") { LeadsKey = true };

    private readonly string _topic;
    private readonly string? _source;

    /// <summary>A column that only the tables of this mode have.</summary>
    private readonly string _marker;

    /// <summary>The values that follow those of the mode.</summary>
    private readonly Value[] _ending;
    private readonly int[] _keyPlaces;
    private readonly Value[] _blank;
    private readonly InstantTexts _instants = new();

    /// <param name="topic">The table's topic after the sink's transforms.</param>
    /// <param name="source">See <see cref="Tenancy.SourceName"/>.</param>
    public ModeLayout(string mode, JournalTable names, string topic, RetainedColumns kept, string? source = null)
    {
        _topic = topic;
        _source = source;
        _marker = ColumnsOf(mode)[^1].Name;
        _ending = source is null ? [] : [Value.Of(source)];
        Kept = kept;
        IsHistory = mode == TableRule.History;
        IsMirror = mode == TableRule.SharedMirror;
        IReadOnlyList<AddedColumn> added = source is null ? ColumnsOf(mode) : [.. ColumnsOf(mode), OfSource];
        Table = new ExtendedTable(names, kept.Columns.Select(FieldOf), kept.Key, added);
        _keyPlaces = [.. kept.Key.Select(Table.Row.IndexOf)];
        _blank = RowOf(new RowVersion(new Value[Width], FromMicros: 0));
    }

    public RetainedColumns Kept { get; }

    public ExtendedTable Table { get; }

    public bool IsHistory { get; }

    /// <summary>Whether a deletion removes its row.</summary>
    public bool IsMirror { get; }

    /// <summary>The number of the source's columns.</summary>
    public int Width => Kept.Columns.Count;

    /// <summary>It has none of the source's constraints, which several versions of a row would break.</summary>
    public TableDefinition Definition
    {
        get
        {
            var columns = Kept.Columns.Select(
                (it, i) => new ColumnDefinition(i + 1, it.Name, it.Type) { NotNull = Kept.Key.Contains(it.Name) });
            var table = new TableDefinition(Table.Names.Schema, Table.Names.Name, [.. columns], Kept.Key);
            return Table.Extend(table).Remembered();
        }
    }

    /// <summary>Names the table to an <see cref="IRowScanner"/>.</summary>
    public SinkRecord Probe => Table.LookupOf(_blank, _topic);

    public static IReadOnlyList<AddedColumn> ColumnsOf(string mode) =>
        mode == TableRule.History ? OfHistory : OfSoftDeletes;

    public static bool Reserves(string mode, string column) =>
        ColumnsOf(mode).Append(OfSource).Any(it => it.Name.Equals(column, StringComparison.OrdinalIgnoreCase));

    public static bool IsDeleted(IReadOnlyDictionary<string, StoredValue> stored) =>
        stored.TryGetValue(Deleted, out var flag) && StoredEquality.AreEqual(null, Value.Of(true), flag);

    public DescribedTable Describe(DescribedTable source) =>
        new(source.Table, Table.Row, Table.Key, source.Creation is { } it ? MigrationOf(it, before: null) : null);

    public Migration MigrationOf(Migration source, ModeLayout? before) =>
        new(source.Product, before?.Definition, Definition) { Prerequisites = source.Prerequisites };

    /// <param name="endMicros">Null for a row's latest version.</param>
    public Value[] RowOf(RowVersion version, long? endMicros = null)
    {
        ReadOnlySpan<Value> state =
        [
            Value.Of(version.IsDeleted), Value.Of(version.IsUncertain),
            Value.Of(version.Change.ToString()), _instants.Of(version.FromMicros),
        ];
        if (!IsHistory)
            return [.. version.Values, .. state, .. _ending];
        var isCurrent = endMicros is null && !version.IsDeleted;
        var end = endMicros is { } micros ? _instants.Of(micros) : NoEnd;
        return [.. version.Values, .. state, end, Value.Of(isCurrent), .. _ending];
    }

    /// <summary>The reverse of <see cref="RowOf"/>.</summary>
    public RowVersion VersionOf(ReadOnlySpan<Value> row) =>
        row[Width..] is [var deleted, var uncertain, var change, var start, ..]
            ? new RowVersion(row[..Width].ToArray(), Instant.Logical.ReadTemporal(start).Micros)
            {
                IsDeleted = deleted.AsBoolean,
                IsUncertain = uncertain.AsBoolean,
                Change = ChangeId.Parse(change.Text),
            }
            : throw new ArgumentException("The row lacks the columns of its mode.", nameof(row));

    /// <summary>The same for a row that the target has returned.</summary>
    public RowVersion VersionOf(IReadOnlyDictionary<string, StoredValue> stored)
    {
        var start = Value.Of(stored[IsHistory ? ValidFrom : ChangedAt].Text);
        return new RowVersion(ValuesOf(stored), Printed.ReadTemporal(start).ToUtc().Micros)
        {
            IsDeleted = StoredFields.Read(Schema.Boolean, stored[Deleted]).AsBoolean,
            IsUncertain = StoredFields.Read(Schema.Boolean, stored[Uncertain]).AsBoolean,
            Change = ChangeId.Parse(stored.GetValueOrDefault(ChangeColumn)?.Text),
        };
    }

    /// <summary>The values of the source's columns.</summary>
    public Value[] ValuesOf(IReadOnlyDictionary<string, StoredValue> stored)
    {
        var values = new Value[Width];
        for (var i = 0; i < values.Length; i++)
            values[i] = StoredFields.Read(Table.Fields[i].Schema, stored.GetValueOrDefault(Table.Fields[i].Name));
        return values;
    }

    /// <summary>A text that is equal for the changes of one row.</summary>
    public string IdOf(Value[] values) => _keyPlaces is [var only] ? IdOf(only, values[only])
        : string.Join('\0', _keyPlaces.Select(place => IdOf(place, values[place])));

    /// <summary>The record that finds the latest version of the row with these values' key.</summary>
    public SinkRecord LookupOf(Value[] values)
    {
        Value[] row = [.. _blank];
        foreach (var place in _keyPlaces)
            row[place] = values[place];
        return Table.LookupOf(row, _topic);
    }

    /// <summary>Streams the keys of this source's rows that are not deleted.</summary>
    public IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> ScanAsync(
        IRowScanner scanner, CancellationToken cancellation) => IsHistory
        ? ScanAsync(scanner, Current, value: true, cancellation)
        : ScanAsync(scanner, Deleted, value: false, cancellation);

    /// <summary>A column whose absence shows another layout; null if the table has this one, or may get it.</summary>
    /// <param name="isFilled">Whether the table has rows.</param>
    public async Task<string?> MissingColumnAsync(IRowScanner scanner, bool isFilled, CancellationToken cancellation)
    {
        // Another source may write a shared table that is still empty.
        var isShared = _source is not null;
        if (!isFilled && !(isShared && await scanner.HasColumnAsync(Probe, ChangeColumn, cancellation)))
            return null;
        foreach (var column in Table.Key.Where(_ => isShared && isFilled).Append(_marker))
        {
            if (!await scanner.HasColumnAsync(Probe, column, cancellation))
                return column;
        }

        return null;
    }

    /// <summary>For a table with rows of this layout: whether any is of this source.</summary>
    public async Task<bool> HasOwnRowsAsync(IRowScanner scanner, CancellationToken cancellation) => _source is null
        || await ScanAsync(scanner, Deleted, value: false, cancellation).AnyAsync(cancellation)
        || await ScanAsync(scanner, Deleted, value: true, cancellation).AnyAsync(cancellation);

    private IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> ScanAsync(
        IRowScanner scanner, string flag, bool value, CancellationToken cancellation) =>
        scanner.ScanAsync(Probe, flag, value, cancellation)
            .Where(row => _source is null || row[OfSource.Name].Text == _source);

    /// <summary>A database takes 2.50 and 2.5 for one key, and also 0 and -0.</summary>
    private string IdOf(int place, Value value)
    {
        var type = Table.Fields[place].Schema.Logical;
        if (value.Kind is DataKind.Null or DataKind.Verbatim or DataKind.Unchanged)
            return value.ToString();
        if (type.Kind == LogicalKind.Float && value.AsDouble == 0)
            return "0";
        if (type.Kind != LogicalKind.Decimal)
            return value.ToString();
        var digits = type.ReadNumber(value).ToString();
        return digits.Contains('.', StringComparison.Ordinal) ? digits.TrimEnd('0').TrimEnd('.') : digits;
    }

    private static Field FieldOf(RetainedColumn column) => new(column.Name, JsonSchemas.Parse(column.FieldSchema));
}
