using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>A difference between a relation's declaration and one of its records.</summary>
/// <param name="Stops">Whether a query fails if the topic's newest record has it. Otherwise readers are warned.</param>
internal sealed record Mismatch(string State, string Message, string Hint, bool Stops)
{
    /// <summary>Whether the record is from before its column was added, which matters only while it is the row's last.
    /// </summary>
    public bool IsExpected { get; init; }

    public bool IsOfKey => State == SqlState.InvalidDefinition;

    /// <summary>
    /// Only a change event surely has every column of its table. Other records may come from producers with older
    /// versions of a schema.
    /// </summary>
    public static Mismatch? OfValue(Relation relation, FieldMatch value)
    {
        // A key's columns can also come from the record's key.
        var keys = (relation.Key ?? []).Select(index => relation.Columns[index].Name);
        var missing = value.Missing.Where(it => !keys.Contains(it.Name));
        if (relation.Plan is not null || missing.MinBy(it => it.AddedIn) is not { } column)
            return null;
        if (column.AddedIn > 0)
            return relation.HasChangeEvents ? OfAddedColumn(relation, column) : null;
        var unused = value.Names.Except(relation.Columns.Select(it => it.Name)).ToList();
        var hint = $"{SqlException.Nearest(column.Name, unused)} Its fields are {string.Join(", ", value.Names)}. "
            + "Declare the columns that the source has now; for one that was just added, take a new snapshot.";
        return new Mismatch(SqlState.UndefinedColumn,
            $"a record of topic {relation.Topic} has no field for column \"{column.Name}\" of \"{relation.Name}\"",
            hint.TrimStart(), Stops: relation.IsDebezium && !relation.IsLenient);
    }

    /// <summary>Other keys than Debezium's may be unrelated to the columns, so they count only if they have them all.
    /// </summary>
    public static Mismatch? OfKey(Relation table, FieldMatch key)
    {
        var names = key.Names.Where(name => name != Relation.JsonNullsField).ToList();
        var declared = table.Key!.Select(index => table.Columns[index].Name).ToList();
        var isMongoDb = declared is [MongoDocuments.IdField] && names is ["id"];
        var differs = key.Missing.Count == 0 ? names.Count > declared.Count : table.IsDebezium && !isMongoDb;
        return table.Kind != ObjectKind.Table || !differs ? null : new Mismatch(SqlState.InvalidDefinition,
            $"the records of topic {table.Topic} have the key ({string.Join(", ", names)}), but the PRIMARY KEY of "
                + $"\"{table.Name}\" is ({string.Join(", ", declared)})",
            "Declare the records' key, or different rows would replace each other.", Stops: !table.IsLenient);
    }

    /// <summary>The source's table has no key, so the declared one may be neither unique nor constant.</summary>
    public static Mismatch OfMissingKey(Relation table) => new(SqlState.InvalidDefinition,
        $"the events of topic {table.Topic} have no key, so \"{table.Name}\" is wrong if its PRIMARY KEY repeats or "
            + "changes; give the source's table a key, or set message.key.columns", "", Stops: false);

    public SqlException ToError() => new(State, Message) { Hint = Hint };

    /// <summary>A database gives its rows an added column's default without an event.</summary>
    private static Mismatch OfAddedColumn(Relation table, Column column) => new(SqlState.UndefinedColumn,
        $"its last event has no field for the added column \"{column.Name}\" of \"{table.Name}\", which is NULL until "
            + "a snapshot or a change sends the row again", "", Stops: false)
    {
        IsExpected = true,
    };
}
