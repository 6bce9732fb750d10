using System.Text;
using System.Text.Json;
using Millrace.Connect.Cdc;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Changes;

/// <summary>Writes the headers that say of a change's values what its key and envelope cannot. Pure.</summary>
internal static class ValueHeaders
{
    /// <summary>The headers of a row that a rule has made.</summary>
    public static IReadOnlyList<KeyValuePair<string, byte[]?>> Of(Struct? key, Struct? after) =>
        (VerbatimOf(after ?? key), UnchangedOf(after)) switch
        {
            (null, null) => [],
            (var verbatim, null) => [new(ChangeReader.VerbatimHeader, verbatim)],
            (null, var unchanged) => [new(ChangeReader.UnchangedHeader, unchanged)],
            var (verbatim, unchanged) =>
                [new(ChangeReader.VerbatimHeader, verbatim), new(ChangeReader.UnchangedHeader, unchanged)],
        };

    /// <summary>The headers of a change that rules have rewritten, in their former order.</summary>
    public static IReadOnlyList<KeyValuePair<string, byte[]?>> Of(TypedChange change, TypedChange original)
    {
        if (change is { Headers.Count: 0, IsUnfit: false })
            return change.Headers;
        var headers = new List<KeyValuePair<string, byte[]?>>();
        foreach (var (name, former) in change.Headers)
        {
            var value = former is null ? null : ValueOf(name, former, change, original);
            if (value is not null || former is null)
                headers.Add(new(name, value));
        }
        if (change.IsUnfit)
            headers.Add(new(TypedChanges.UnfitHeader, []));
        return headers;
    }

    /// <summary>Returns null if the header has nothing left to say.</summary>
    private static byte[]? ValueOf(string name, byte[] former, TypedChange change, TypedChange original) => name switch
    {
        ChangeReader.VerbatimHeader => VerbatimOf(change.DeletesNewRow ? change.Before : change.After ?? change.Key),
        ChangeReader.OldVerbatimHeader => VerbatimOf(change.Before),
        ChangeReader.UnchangedHeader => UnchangedOf(change.After),
        PlainEvent.OldFieldsHeader when change.Row is { } row && !ReferenceEquals(row, original.Row) =>
            JsonSerializer.SerializeToUtf8Bytes(
                Array.FindAll(ChangeReader.UnchangedFields(former), field => row.IndexOf(field) >= 0)),
        ChangeReader.OldKeyHeader or ChangeReader.NewKeyHeader when change.OtherKey != original.OtherKey =>
            KeyOf(change.OtherKey, TypedChanges.HasSchema(former)),
        Migration.Header when change.Migration is { } migration && !ReferenceEquals(migration, original.Migration) =>
            Encoding.UTF8.GetBytes(migration.ToJson()),
        _ => former,
    };

    private static byte[]? KeyOf(Struct? key, bool hasSchema) => key is null ? null
        : hasSchema ? [.. TableSchema.SchemaPrefix(key.Schema), .. Value.Of(key).ToJson(), (byte)'}']
        : Value.Of(key).ToJson();

    private static byte[]? VerbatimOf(Struct? row) => FieldsOf(row, DataKind.Verbatim) is { } fields
        ? JsonSerializer.SerializeToUtf8Bytes(fields.ToDictionary(it => it.Name, it => it.Value.Verbatim)) : null;

    private static byte[]? UnchangedOf(Struct? row) => FieldsOf(row, DataKind.Unchanged) is { } fields
        ? JsonSerializer.SerializeToUtf8Bytes(fields.ConvertAll(it => it.Name)) : null;

    /// <summary>Returns null if the row has no value of that kind.</summary>
    private static List<(string Name, Value Value)>? FieldsOf(Struct? row, DataKind kind)
    {
        List<(string, Value)>? found = null;
        var fields = row?.Schema.Fields ?? [];
        ReadOnlySpan<Value> values = row is null ? [] : row.Values;
        for (var i = 0; i < values.Length; i++)
        {
            if (values[i].Kind == kind)
                (found ??= []).Add((fields[i].Name, values[i]));
        }
        return found;
    }
}
