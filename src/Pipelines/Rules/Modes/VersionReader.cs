using Millrace.Pipelines.Changes;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>A change of the journal, as the version that it begins.</summary>
/// <param name="Version">It may have unchanged values. That of a delete has only the key, and a truncate's none.
/// </param>
internal sealed record VersionChange(ChangeOperation Operation, RowVersion Version);

/// <summary>Reads one table's changes into the columns of its layout. Owned by one task.</summary>
internal sealed class VersionReader(ModeLayout layout)
{
    private const int MaxSchemas = 100;

    /// <summary>The place in the layout of each field of a schema; -1 if it has none that fits.</summary>
    private readonly Dictionary<Schema, int[]> _places = new(ReferenceEqualityComparer.Instance);

    /// <summary>The columns that earlier events have under their former names.</summary>
    public IReadOnlyList<DisplacedColumn> Displaced { get; init; } = [];

    /// <summary>Returns null if the change has a field for which the layout has no column of its type.</summary>
    public VersionChange? Read(TypedChange change)
    {
        var row = change.Operation == ChangeOperation.Delete ? change.Key : change.After;
        if (change.IsUnfit || Arrange(row) is not { } values)
            return null;
        if (Array.Exists(values, value => value.IsUnchanged))
            FillKey(values, change.Key);
        return new VersionChange(change.Operation, new RowVersion(values, change.CommitMicros)
        {
            IsDeleted = change.Operation is ChangeOperation.Delete or ChangeOperation.Truncate,
            IsUncertain = change.Operation == ChangeOperation.Read || change.HasCoarseTime,
            Change = new ChangeId(change.CommitMicros, change.Offset)
            {
                Transaction = change.HasCoarseTime ? change.TransactionId() ?? $"at {change.Offset}" : null,
            },
        });
    }

    /// <summary>Reads a row of a copy.</summary>
    public RowVersion ReadCopied(TypedChange read, long atMicros) => Arrange(read.After) is { } values
        ? new RowVersion(values, atMicros) { IsUncertain = true }
        : throw new IOException($"the columns of {layout.Table.Names.FullName} have changed during its copy");

    /// <summary>Puts the values of a row or a key in the layout's order; null if they do not fit.</summary>
    public Value[]? Arrange(Struct? row)
    {
        var values = new Value[layout.Width];
        if (row is null)
            return values;
        if (_places.Count > MaxSchemas)
            _places.Clear();
        if (!_places.TryGetValue(row.Schema, out var places))
            _places[row.Schema] = places = PlacesOf(row.Schema);
        for (var i = 0; i < places.Length; i++)
        {
            if (places[i] < 0)
                return null;
            values[places[i]] = row.Values[i];
        }

        return values;
    }

    private static bool Fits(Schema given, Schema column)
    {
        if (given.Items is { } items && column.Items is { } kept)
            return Fits(items, kept);
        return given.Logical.Kind == column.Logical.Kind && given.Logical.Scale == column.Logical.Scale
            && (given.Type == column.Type || given.Logical.Bits < column.Logical.Bits);
    }

    /// <summary>An update lacks an unchanged large key in its row, but not in its key.</summary>
    private void FillKey(Value[] values, Struct? key)
    {
        foreach (var (place, part) in (Arrange(key) ?? []).Index())
        {
            if (values[place].IsUnchanged && !part.IsNull)
                values[place] = part;
        }
    }

    private int[] PlacesOf(Schema row) =>
    [
        .. (row.Fields ?? []).Select(given => Displaced.FirstOrDefault(it => it.Name == given.Name) switch
        {
            { IsAmbiguous: true } => -1,
            { } moved when row.IndexOf(moved.InSource) < 0 => PlaceOf(given with { Name = moved.InTarget }),
            _ => PlaceOf(given),
        }),
    ];

    private int PlaceOf(Field given) => layout.Table.Row.IndexOf(given.Name) is >= 0 and var place
        && place < layout.Width && Fits(given.Schema, layout.Table.Fields[place].Schema) ? place : -1;
}
