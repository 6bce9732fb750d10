using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Types;
using Millrace.Connect.Sources;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.MySql.History;

/// <summary>
/// A catalog as it is stored with the position, in the same Kafka transaction. The definitions at the position are all
/// that a restart needs, so no statements are kept or replayed. Immutable.
/// </summary>
/// <param name="Scope">The properties that chose the tables; a change means that the catalog may lack some.</param>
internal sealed record SchemaHistory(
    string Scope, bool IsComplete, Dictionary<string, string> Databases, DeclaredTable[] Tables) : ISourceOffset
{
    private const string Member = "schema_history";
    private byte[]? _json;

    public static SchemaHistory Of(Catalog catalog, string scope) =>
        new(scope, catalog.IsComplete, new(catalog.Databases), [.. catalog.Tables]);

    /// <summary>Returns null if the state holds no history.</summary>
    public static SchemaHistory? Parse(JsonNode? state)
    {
        if (state?[Member]?.GetValue<string>() is not { } text)
            return null;
        using var json = new BrotliStream(new MemoryStream(Convert.FromBase64String(text)), CompressionMode.Decompress);
        return JsonSerializer.Deserialize(json, HistoryJson.Default.SchemaHistory);
    }

    /// <summary>Returns a capture's state with only those defaults of columns that a function leaves.</summary>
    public static string WithDefaults(string state, Func<TableDefinition, TableDefinition> change)
    {
        if (JsonNode.Parse(state, null, CaptureOffset.Deep) is not { } json || json["source"] is not { } source
            || Parse(source) is not { } stored)
            return state;
        var changed = stored with { Tables = Array.ConvertAll(stored.Tables, Changed) };
        source[Member] = JsonNode.Parse(changed.ToJson())?[Member]?.DeepClone();
        return json.ToJsonString();

        DeclaredTable Changed(DeclaredTable table)
        {
            var columns = table.Columns.Select(
                (it, at) => new ColumnDefinition(at + 1, it.Name, it.Type) { Default = it.Default });
            var kept = change(new TableDefinition(table.Name.Database, table.Name.Table, [.. columns], []));
            return table with
            {
                Columns = [.. table.Columns.Select(it => it.Default == kept.Find(it.Name)?.Default ? it
                    : it with { Default = null, DefaultKind = DefaultKind.None })],
            };
        }
    }

    public void CopyTo(Catalog catalog)
    {
        foreach (var (name, charset) in Databases)
            catalog.PutDatabase(name, charset);
        foreach (var table in Tables)
            catalog.Put(table);
        catalog.IsComplete = IsComplete;
    }

    public byte[] ToJson()
    {
        if (_json is not null)
            return _json;
        using var compressed = new MemoryStream();
        using (var json = new BrotliStream(compressed, CompressionLevel.Optimal, leaveOpen: true))
            JsonSerializer.Serialize(json, this, HistoryJson.Default.SchemaHistory);
        return _json = System.Text.Encoding.ASCII.GetBytes(
            $"{{\"{Member}\":\"{Convert.ToBase64String(compressed.ToArray())}\"}}");
    }
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, UseStringEnumConverter = true)]
[JsonSerializable(typeof(SchemaHistory))]
internal sealed partial class HistoryJson : JsonSerializerContext;
