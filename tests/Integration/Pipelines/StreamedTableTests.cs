using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Testing;

namespace Millrace.Integration.Pipelines;

/// <summary>What Millrace.Testing publishes for users' tests is what a real stream publishes.</summary>
public sealed partial class StreamedTableTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private const string Context = """{"user":"ann"}""";

    private const string Table = """
        CREATE TABLE orders (id bigint PRIMARY KEY, total numeric(8, 2) NOT NULL, day date NOT NULL, at timestamp,
            tz timestamptz, due time, doc jsonb, ratio float8, tag uuid, photo bytea, sizes int[], note text)
        """;

    private const string Values = """
        19.90, '2026-03-01', '2026-03-01 10:00:00.5', '2026-03-01 10:00:00+02', '10:30', '{"a": [1.10]}', 'NaN',
        '00000000-0000-0000-0000-000000000000', '\x0102', '{1,2}', 'Zoë'
        """;

    [Fact]
    public async Task ItsEventsEqualThoseOfAStream()
    {
        var server = await servers.MillraceAsync();
        var source = new OwnedSource(await servers.PostgresAsync());
        var topic = $"{source.Name}.public.orders";
        await source.CreateAsync();
        await using var broker = await MillraceBroker.StartAsync();
        var table = await broker.CreateTableAsync(topic, "id");

        await source.RunAsync($"{Table}; INSERT INTO orders VALUES (1, {Values})");
        await server.RunAsync(0, "stream", source.Url);
        await table.CopyAsync(Row(1, "Zoë"));
        await source.RunAsync($"INSERT INTO orders VALUES ({long.MaxValue}, {Values})");
        await table.InsertAsync(Row(long.MaxValue, "Zoë"));
        await source.RunAsync("UPDATE orders SET note = NULL WHERE id = 1");
        await table.UpdateAsync(Row(1, null));
        await source.RunAsync(
            $"SELECT pg_logical_emit_message(true, 'millrace.context', '{Context}'); DELETE FROM orders WHERE id = 1");
        table.Headers["millrace-context"] = Context;
        await table.DeleteAsync(new { id = 1 });
        await server.RunAsync(0, "pipeline", "wait", source.Name);

        Assert.Equal(Read(server.Bootstrap, topic), Read(broker.BootstrapServers, topic));
    }

    private static object Row(long id, string? note) => new
    {
        id,
        total = 19.90m,
        day = new DateOnly(2026, 3, 1),
        at = new DateTime(2026, 3, 1, 10, 0, 0, 500),
        tz = new DateTimeOffset(2026, 3, 1, 10, 0, 0, TimeSpan.FromHours(2)),
        due = new TimeOnly(10, 30),
        doc = JsonNode.Parse("""{"a": [1.10]}"""),
        ratio = double.NaN,
        tag = Guid.Empty,
        photo = new byte[] { 1, 2 },
        sizes = new[] { 1, 2 },
        note,
    };

    internal static string Read(string bootstrap, string topic) =>
        string.Join('\n', TopicReader.Read(bootstrap, [topic]).Select(Comparable));

    private static string Comparable(TopicRecord record)
    {
        var value = JsonNode.Parse(record.Value ?? "{}")!.ToJsonString();
        var headers = record.Headers.Where(it => !it.Name.StartsWith("__", StringComparison.Ordinal));
        return $"{record.Key} {TimeOrPosition().Replace(value, "?")} {string.Join(' ', headers)}";
    }

    [GeneratedRegex("""
        (?<="(ts_[mun]s|lsn)":)\d+ | (?<="txId":)\w+ | (?<=("sequence"|"snapshot"|"transaction":\{"id"):")[^"]+
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex TimeOrPosition();
}
