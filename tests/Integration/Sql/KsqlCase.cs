using System.Buffers.Binary;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Client;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol.Records;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Values;
using Millrace.Testing;
using Encoding = System.Text.Encoding;

namespace Millrace.Integration.Sql;

/// <summary>
/// One of ksqlDB's query translation tests. A stream must have its records. A table must have its last record of each
/// key, because an epoch leaves out the others.
/// </summary>
internal sealed partial class KsqlCase(string file, JsonNode test)
{
    public const string Equal = "equal", Differs = "differs", Unreadable = "unreadable";

    private Dictionary<string, Relation> _topics = [];

    private string Statements => string.Join('\n', test["statements"]!.AsArray().Select(it => (string)it!))
        .Replace("{FORMAT}", "JSON", StringComparison.Ordinal);

    /// <summary>Whether it expects records, and needs no registry, settings or headers.</summary>
    public bool Applies => test is JsonObject { } all && all["outputs"] is JsonArray { Count: > 0 }
        && all["expectedException"] is null && all["properties"] is null && all["versions"]?["max"] is null
        && all["format"]?.AsArray().Any(format => (string?)format == "JSON") != false
        && !OtherFormat().IsMatch(Statements);

    /// <summary>
    /// Whether it expects a join to drop a record that is late only by the other stream's time. Topics are read apart
    /// here, so the record is joined. The manual lists that difference, and the statement gives a notice.
    /// </summary>
    private bool IsListed => $"{test["name"]}".EndsWith(
        "join with out of order and custom grace period", StringComparison.Ordinal);

    /// <summary>Returns <see cref="Equal"/>, or a line that begins with the kind of its result.</summary>
    public async Task<string> RunAsync()
    {
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = new SqlClient(broker.BootstrapServers);
        try
        {
            await sql.RunAsync(Statements);
        }
        catch (SqlException refused)
        {
            return $"refused {refused.Message} ({file}: {test["name"]})";
        }

        try
        {
            var kind = IsListed ? "listed" : Differs;
            return await DifferenceAsync(broker, sql) is { } text ? $"{kind} {file}: {test["name"]}: {text}" : Equal;
        }
        catch (Exception e)
            when (e is InvalidOperationException or FormatException or KeyNotFoundException or ArgumentException)
        {
            return $"{Unreadable} {file}: {test["name"]}: {e.Message}";
        }
    }

    private async Task<string?> DifferenceAsync(MillraceBroker broker, SqlClient sql)
    {
        using var session = sql.Engine.OpenSession(new SqlCaller(null));
        _topics = (await session.ObjectsAsync(TestContext.Current.CancellationToken)).Select(it => it.Relation)
            .Where(it => it.Topic is not null).DistinctBy(it => it.Topic).ToDictionary(it => it.Topic!);
        await ProduceAsync(broker, sql);
        foreach (var topic in test["outputs"]!.AsArray().GroupBy(record => (string)record!["topic"]!)
            .Where(topic => _topics.ContainsKey(topic.Key)))
        {
            var relation = _topics[topic.Key];
            var isJson = relation.Layout!.ValueFormat == PartFormat.Encoded;
            var expected = Shown(topic.Select(it => ByColumns(it!, relation))
                .Select(it => (KeyOf(it, relation), ValueOf(it, relation))));
            var actual = Shown(
                (await SqlClient.ReadAsync(broker.BootstrapServers, topic.Key)).Select(it => (it.Key, it.Value)));
            if (!expected.SequenceEqual(actual))
                return $"missing {expected.Except(actual).FirstOrDefault()}; extra "
                    + $"{actual.Except(expected).FirstOrDefault()}; {sql.TakeLog().Split('\n')[^1]}";

            // A stream's tombstones are no rows.
            List<string> Shown(IEnumerable<(byte[]? Key, byte[]? Value)> records) =>
            [
                .. records.Select(it => (Key: Convert.ToHexString(it.Key ?? []), it.Value)).Reverse().Index()
                    .DistinctBy(it => relation.Key is null ? $"{it.Index}" : it.Item.Key)
                    .Where(it => it.Item.Value is not null).Select(it => $"{it.Item.Key} "
                        + (isJson ? Normal(JsonNode.Parse(it.Item.Value)) : Encoding.UTF8.GetString(it.Item.Value!)))
                    .Order(StringComparer.Ordinal),
            ];
        }
        return null;
    }

    private async Task ProduceAsync(MillraceBroker broker, SqlClient sql)
    {
        var cancellation = TestContext.Current.CancellationToken;
        var inputs = test["inputs"]?.AsArray() ?? [];
        using var router = new RequestRouter(new ClientSettings(broker.BootstrapServers));
        foreach (var topic in inputs.Select(input => (string)input!["topic"]!).Distinct())
            await Streams.Inputs.Topics.CreateTopicAsync(router, topic, isCompacted: false, cancellation);

        // Joins and windows depend on the order of the records.
        var producer = new PlainProducer(router, TimeProvider.System);
        foreach (var records in inputs.Chunk(IsOrdered().IsMatch(Statements) ? 1 : int.MaxValue))
        {
            foreach (var input in records)
            {
                var relation = _topics[(string)input!["topic"]!];
                using var batch = new RecordBatchBuilder();
                batch.AppendNullable(
                    (long?)input["timestamp"] ?? 0, KeyOf(input, relation), ValueOf(input, relation), null);
                await producer.AppendAsync(new(relation.Topic!, 0), batch.BuildMemory(), cancellation);
            }
            await sql.RunAsync("FLUSH");
        }
    }

    /// <summary>
    /// ksqlDB reads an expected record by its columns. So the files can have a key's fields in any order, names in
    /// lower case, and decimals in quotes.
    /// </summary>
    private static JsonNode ByColumns(JsonNode expected, Relation relation)
    {
        var layout = relation.Layout!;
        var columns = relation.Columns.ToDictionary(column => layout.FieldOf(column.Name));
        var order = columns.Keys.ToList();
        var record = expected.DeepClone();
        foreach (var part in layout.Keys.Count > 1 ? (string[])["key", "value"] : ["value"])
        {
            if (record[part] is JsonObject fields)
                record[part] = new JsonObject(fields.Select(Field).OrderBy(field => order.IndexOf(field.Key)));
        }
        return record;

        KeyValuePair<string, JsonNode?> Field(KeyValuePair<string, JsonNode?> field)
        {
            var name = columns.ContainsKey(field.Key) ? field.Key : field.Key.ToUpperInvariant();
            var isDecimal = field.Value is not null && columns.GetValueOrDefault(name)?.Type.Kind == TypeKind.Numeric;
            return new(name, isDecimal ? JsonNode.Parse($"{field.Value}") : field.Value?.DeepClone());
        }
    }

    private static byte[]? KeyOf(JsonNode record, Relation relation)
    {
        var layout = relation.Layout!;
        var key = layout.Keys is [var first, ..] ? BytesOf(record["key"], layout.KeyFormat, relation.Columns[first])
            : null;
        if (layout.Window is null || record["window"] is not { } window)
            return key;
        return [.. key ?? [], .. layout.Window.Size is null ? Bytes((long)window["end"]!) : [],
            .. Bytes((long)window["start"]!)];
    }

    private static byte[]? ValueOf(JsonNode record, Relation relation) =>
        BytesOf(record["value"], relation.Layout!.ValueFormat, relation.Columns[relation.Layout.Values[0]]);

    private static byte[]? BytesOf(JsonNode? node, PartFormat format, Column first) =>
        node is null ? null : (format, first.Type.Kind) switch
        {
            (PartFormat.Encoded, _) => Encoding.UTF8.GetBytes(node.ToJsonString()),
            (PartFormat.Kafka, TypeKind.Integer) => Bytes(long.Parse($"{node}", null))[sizeof(int)..],
            (PartFormat.Kafka, TypeKind.BigInt) => Bytes(long.Parse($"{node}", null)),
            (PartFormat.Kafka, TypeKind.Double) => Bytes(BitConverter.DoubleToInt64Bits(double.Parse($"{node}", null))),
            (PartFormat.Kafka, TypeKind.Bytea) => Convert.FromBase64String($"{node}"),
            _ => Encoding.UTF8.GetBytes($"{node}"),
        };

    private static byte[] Bytes(long number) => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(number));

    /// <summary>Without the order of members, those that are null, and the last digits of numbers.</summary>
    private static string Normal(JsonNode? node) => node switch
    {
        JsonObject members => "{" + string.Join(',', members.Where(it => it.Value is not null)
            .Select(it => $"{it.Key}:{Normal(it.Value)}").Order(StringComparer.Ordinal)) + "}",
        JsonArray items => $"[{string.Join(',', items.Select(Normal))}]",
        _ when node?.GetValueKind() == JsonValueKind.Number => $"{(double)node:G13}",
        _ => node?.ToJsonString() ?? "null",
    };

    [GeneratedRegex("avro|protobuf|json_sr|header", RegexOptions.IgnoreCase)]
    private static partial Regex OtherFormat();

    [GeneratedRegex(@"\b(join|window)\b", RegexOptions.IgnoreCase)]
    private static partial Regex IsOrdered();
}
