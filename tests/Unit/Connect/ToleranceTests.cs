using Millrace.Connect;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Types;
using Millrace.Connect.Sources;

namespace Millrace.Unit.Connect;

/// <summary>What becomes of a change of which no record can be made.</summary>
public sealed class ToleranceTests : IRecordWriter
{
    private const string Mode = "event.processing.failure.handling.mode";
    private readonly List<string> _log = [];
    private int _written;

    [Fact]
    public async Task ChangesThatCannotBeReadEndTheConnectorUnlessToldOtherwise()
    {
        var ended = await Assert.ThrowsAsync<ConnectorException>(() => PublishAsync("no date"));
        Assert.IsType<FormatException>(ended.InnerException);
        await PublishAsync("no date", (Mode, "skip"));
        Assert.Empty(_log);
        await PublishAsync("no date", (Mode, "warn"));
        Assert.Contains("public.t at 0/7", Assert.Single(_log), StringComparison.Ordinal);
        Assert.Equal(0, _written);
        await PublishAsync("2024-02-29", (Mode, "warn"));
        Assert.Equal(1, _written);
    }

    [Fact]
    public async Task RecordsOnWhichATransformFailsEndTheConnectorUnlessToldOtherwise()
    {
        (string, string)[] router =
        [
            ("transforms", "r"), ("transforms.r.type", "io.debezium.transforms.ContentBasedRouter"),
            ("transforms.r.language", "jsr223.groovy"), ("transforms.r.topic.expression", "'.'"),
        ];
        await Assert.ThrowsAsync<ConnectorException>(() => PublishAsync("2024-02-29", router));
        await PublishAsync("2024-02-29", [.. router, ("errors.tolerance", "all")]);
        Assert.Contains("skipped a record for shop.public.t", Assert.Single(_log), StringComparison.Ordinal);
        Assert.Equal(0, _written);
    }

    ValueTask IRecordWriter.WriteAsync(in SourceRecord record, CancellationToken cancellation)
    {
        _written++;
        return ValueTask.CompletedTask;
    }

    private async Task PublishAsync(string date, params (string Key, string Value)[] more)
    {
        var config = PostgresConfig.Of(new Dictionary<string, string>(
            more.Select(p => KeyValuePair.Create(p.Key, p.Value)))
        {
            ["topic.prefix"] = "shop",
            ["database.hostname"] = "h",
            ["database.user"] = "u",
            ["database.dbname"] = "d",
        });
        var type = new TemporalTypes(config.ValueModes()).TypeOf("date", -1)!;
        var table = new TableSchema(new TableNames("public", "t", "shop.public.t", "shop.public.t"),
            [new TableColumn("day", "day", 0, type, false)], [], config.ConverterSettings(),
            WalSourceBlock.SourceSchema);
        var change = new RowChange { Operation = Operation.Create };
        change.After.Reset(System.Text.Encoding.UTF8.GetBytes(date));
        change.After.Add(ValueKind.Text, 0, date.Length);
        var publisher = new ChangePublisher(config, "run", WalSourceBlock.Of(config, new WalPosition { Lsn = 7 }), this,
            new SourceProgress(), _log.Add);
        await publisher.PublishAsync(table, change, default, CancellationToken.None);
    }
}
