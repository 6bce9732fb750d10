using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks;

/// <summary>Rows as JSON documents, for targets that replace a whole document.</summary>
public static class Documents
{
    /// <summary>Whether a record lacks an unchanged TOAST value, which must come from the stored document.</summary>
    public static bool IsPartial(SinkRecord record)
    {
        var values = record is { Kind: ChangeKind.Upsert, Row: { } row } ? row.Values : ArraySegment<Value>.Empty;
        for (var i = 0; i < values.Count; i++)
        {
            if (values[i].IsUnchanged)
                return true;
        }
        return false;
    }

    /// <summary>Refuses a partial record whose document is not stored, as after a change of the primary key.</summary>
    /// <exception cref="SinkRecordException">The record has an unchanged field.</exception>
    public static void RefuseIfPartial(SinkRecord record)
    {
        if (IsPartial(record))
            throw new SinkRecordException("the record stands for an unchanged TOAST value, but the target has no "
                + "document to keep it from. Set REPLICA IDENTITY FULL on the source table, and have the source send "
                + "the row again with an incremental snapshot",
                record.Row!.Schema.Fields!.Zip(record.Row.Values).First(field => field.Second.IsUnchanged).First.Name,
                record);
    }

    /// <summary>Writes a record's row. An unchanged field has its stored value, or is left out.</summary>
    /// <param name="stored">The members of the stored document.</param>
    /// <param name="merges">Whether stored members that the row does not have are kept, also in inner objects.</param>
    public static void Write(
        SinkRecord record, JsonOutput output, IReadOnlyDictionary<string, Value>? stored = null, bool merges = false)
    {
        var row = record.Row ?? throw new FormatException("the value is not a struct or a JSON object");
        output.Raw((byte)'{');
        var start = output.Length;
        for (var i = 0; i < row.Values.Count; i++)
        {
            var field = row.Schema.Fields![i];
            Value kept = default;
            var isStored = stored?.TryGetValue(field.Name, out kept) == true;
            if (row.Values[i].IsUnchanged && isStored)
                Member(field.Name, null, kept);
            else if (merges && kept.Kind == DataKind.Map && field.Schema.Logical.Kind != LogicalKind.Json)
                Member(field.Name, null, Merged(kept, AsWritten(field.Schema, row.Values[i])));
            else if (!row.Values[i].IsUnchanged)
                Member(field.Name, field.Schema, row.Values[i]);
        }
        if (merges && stored is not null)
        {
            foreach (var (name, value) in stored)
            {
                if (row.Schema.IndexOf(name) < 0)
                    Member(name, null, value);
            }
        }
        output.Raw((byte)'}');

        void Member(string name, Schema? schema, Value value)
        {
            if (output.Length > start)
                output.Raw((byte)',');
            output.String(name);
            output.Raw((byte)':');
            Logical.WriteJson(schema, value, output);
        }
    }

    /// <summary>The members of a JSON object, with all digits of its numbers; null for any other text.</summary>
    public static Dictionary<string, Value>? Members(ReadOnlyMemory<byte> json)
    {
        try
        {
            return Value.OfJson(json) is { Kind: DataKind.Map } map
                ? map.Entries.DistinctBy(entry => entry.Key).ToDictionary(entry => entry.Key.Text!, e => e.Value)
                : null;
        }
        catch (System.Text.Json.JsonException)
        {
            return null;
        }
    }

    private static Value AsWritten(Schema schema, Value value)
    {
        var output = new JsonOutput();
        Logical.WriteJson(schema, value, output);
        return Value.OfJson(output.ToArray());
    }

    /// <summary>Objects are merged member by member. Any other value replaces the stored one.</summary>
    private static Value Merged(Value stored, Value given)
    {
        if (stored.Kind != DataKind.Map || given.Kind != DataKind.Map)
            return given;
        var members = new OrderedDictionary<Value, Value>();
        foreach (var (name, value) in stored.Entries.Concat(given.Entries))
            members[name] = members.TryGetValue(name, out var earlier) ? Merged(earlier, value) : value;
        return Value.OfEntries([.. members]);
    }
}
