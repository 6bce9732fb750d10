using System.Globalization;
using System.Text;
using Millrace.Base;
using Millrace.Connect.Cdc.Signals.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Signals;

/// <summary>Sends snapshot notifications in Debezium's format to a topic, the log or a URL.</summary>
internal sealed class Notifications(ConnectorConfig config, TransactionWriter writer, Action<Notice> log)
{
    public const string Initial = "Initial Snapshot";
    public const string Incremental = "Incremental Snapshot";

    private static readonly Schema KeySchema =
        Schema.Struct("io.debezium.connector.common.NotificationKey", 1, new Field("id", Schema.String));

    private static readonly Schema ValueSchema = Schema.Struct("io.debezium.connector.common.Notification", 1,
        new Field("id", Schema.String), new Field("type", Schema.String), new Field("aggregate_type", Schema.String),
        new Field("additional_data", Schema.MapOf(Schema.String, Schema.String).AsOptional()),
        new Field("timestamp", Schema.Int64));

    private readonly ConverterSettings _converters = config.ConverterSettings();
    private readonly RecordPipeline _pipeline = new(config, _ => { });
    private readonly IReadOnlyList<string> _channels = config[SnapshotProperties.NotificationEnabledChannels];
    private readonly NotificationHook? _hook = config[SnapshotProperties.NotificationEnabledChannels].Contains("http")
        ? new NotificationHook(config, log) : null;

    /// <summary>Sends a notification. Its record becomes part of the open transaction.</summary>
    /// <param name="id">The ID of the signal that requested the snapshot; null to generate one.</param>
    /// <param name="aggregate">The kind of snapshot.</param>
    /// <param name="type">The step, STARTED to COMPLETED.</param>
    /// <param name="data">Additional data, besides the connector's name.</param>
    /// <param name="cancellation">Cancels the wait for queue space.</param>
    public ValueTask SendAsync(string? id, string aggregate, string type,
        IReadOnlyList<(string Name, string Value)> data, CancellationToken cancellation)
    {
        id ??= Guid.NewGuid().ToString();
        if (_channels.Contains("log"))
            log.Info($"{aggregate} {type} {string.Join(' ', data.Select(d => $"{d.Name}={d.Value}"))}".TrimEnd());
        _hook?.Post(Record(null, output =>
        {
            Member(output, "{\"aggregateType\":", aggregate);
            Member(output, ",\"type\":", type);
            WriteData(output, ",\"additionalData\":{\"connector_name\":", data);
            Member(output, ",\"id\":", id);
        }));
        return !_channels.Contains("sink") ? ValueTask.CompletedTask : writer.WriteAsync(
            _pipeline.Notification(config[SnapshotProperties.NotificationSinkTopicName],
                new Payload(KeySchema,
                    Record(_converters.KeySchemas ? KeySchema : null, output => Member(output, "{\"id\":", id))),
                new Payload(ValueSchema, Record(_converters.ValueSchemas ? ValueSchema : null,
                    output => WriteValue(output, id, aggregate, type, data)))), cancellation);
    }

    private void WriteValue(JsonOutput output, string id, string aggregate, string type,
        IReadOnlyList<(string Name, string Value)> data)
    {
        Member(output, "{\"id\":", id);
        Member(output, ",\"type\":", type);
        Member(output, ",\"aggregate_type\":", aggregate);
        WriteData(output, ",\"additional_data\":{\"connector_name\":", data);
    }

    private void WriteData(JsonOutput output, string start, IReadOnlyList<(string Name, string Value)> data)
    {
        Member(output, start, config[CaptureProperties.TopicPrefix]);
        foreach (var (name, value) in data)
        {
            output.Raw((byte)',');
            output.String(name);
            output.Raw((byte)':');
            output.String(value);
        }
        output.Raw(string.Create(
            CultureInfo.InvariantCulture, $"}},\"timestamp\":{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}"));
    }

    private static byte[] Record(Schema? schema, Action<JsonOutput> write)
    {
        var output = new JsonOutput();
        if (schema is not null)
            output.Raw(Encoding.UTF8.GetBytes($"{{\"schema\":{schema},\"payload\":"));
        write(output);
        output.Raw(schema is null ? "}"u8 : "}}"u8);
        return output.ToArray();
    }

    private static void Member(JsonOutput output, string start, string value)
    {
        output.Raw(start);
        output.String(value);
    }
}
