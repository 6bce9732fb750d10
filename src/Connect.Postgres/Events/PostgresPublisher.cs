using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Types;
using Millrace.Connect.Sources;
using Millrace.Protocol;

namespace Millrace.Connect.Postgres.Events;

/// <summary>Publishes PostgreSQL's row changes and its logical messages. Owned by one task.</summary>
internal sealed class PostgresPublisher : ChangePublisher
{
    private readonly SourceBlock _source;
    private readonly MessageEvents _messages;
    private readonly MessageFilter _messageFilter;

    public PostgresPublisher(
        ConnectorConfig config, string runId, IRecordWriter writer, ICaptureProgress progress, Action<Notice> log)
        : this(config, runId, SourceOf(config), writer, progress, log)
    {
    }

    private PostgresPublisher(ConnectorConfig config, string runId, SourceBlock source, IRecordWriter writer,
        ICaptureProgress progress, Action<Notice> log) : base(config, runId, source, writer, progress, log)
    {
        _source = source;
        _messages = new MessageEvents(source, config.ValueModes(), config.ConverterSettings());
        _messageFilter = new MessageFilter(config);
    }

    /// <inheritdoc cref="SourceBlock.At"/>
    public WalPosition At { get => _source.At; set => _source.At = value; }

    public bool Captures(LogicalMessage message) => _messageFilter.Includes(message.Prefix);

    public ValueTask MessageAsync(LogicalMessage message, SourcePosition position,
        CancellationToken cancellation) => SendAsync(Topics.Message,
            _messages.Key(message), _messages.Value(message, position), [], cancellation);

    private static SourceBlock SourceOf(ConnectorConfig config) => new(
        typeof(PostgresPublisher).Assembly.GetName().Version?.ToString(3) ?? "0", config[CaptureProperties.TopicPrefix],
        config[PostgresProperties.Database], config.ConverterSettings().ReplaceNullInValue);
}
