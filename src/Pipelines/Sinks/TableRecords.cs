using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Transforms;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>Takes a journal's changes through a sink's converters and transforms. Owned by one task.</summary>
/// <param name="context">Receives the transforms' log lines and findings.</param>
internal sealed class TableRecords(ISink sink, ConnectorConfig config, TargetContext? context = null)
{
    private const int MaxKeyLength = 200;

    private readonly SinkPipeline _pipeline =
        new(config, context?.Log ?? (_ => { }), sink, sink.IsKeyed(config) ? context?.Found : null);
    private readonly TransformChain? _transforms = TransformChain.Of(config.All, _ => { });

    /// <summary>Whether a target that gets no DDL has wrong rows, or none, after a migration.</summary>
    public static bool AreOutdatedBy(Migration migration) => migration is { After: not null, IsDeparture: false }
        && (migration.Before is null || migration.FillsRows || migration.RenamesTable || migration.ChangesKey
            || migration.Kept.Any(column => column.Old.Name != column.New.Name));

    public static TableRefusedException Refusal(JournalTable table, RecordFailure failure)
    {
        var key = Encoding.UTF8.GetString(ChangeEvent.PayloadOf(failure.Raw.Key));
        var reason = (failure.Field is null ? "" : $"column {failure.Field}: ") + failure.Reason;
        var remedy = failure.Remedy is null ? "" : $". First {failure.Remedy.TrimEnd(',')}";
        return Refusal(table, key, reason + remedy, failure.Error);
    }

    /// <param name="key">Empty if it is not known.</param>
    public static TableRefusedException Refusal(JournalTable table, string key, string reason, Exception cause)
    {
        var row = key.Length == 0 ? "a change" : $"the row with key {key[..Math.Min(key.Length, MaxKeyLength)]}";
        return new(table.FullName, $"the target cannot take {row} of table {table.FullName}: {reason}", cause);
    }

    public static TableRefusedException NotEmpty(JournalTable table, string name) =>
        new(table.FullName, $"{name} in the target has rows that are not the pipeline's, and a copy of table "
            + $"{table.FullName} would replace them");

    /// <summary>A table's topic after the transforms, which names its place in the target.</summary>
    public string RoutedTopicOf(JournalTable table) =>
        _transforms?.Locate(new ConnectRecord(table.Topic), out _).Topic ?? table.Topic;

    public SinkItem Convert(JournalTable table, ReadRecord record) =>
        _pipeline.Convert(new TopicPartition(table.Topic, 0), record);

    /// <summary>Returns null if a transform drops the record.</summary>
    /// <exception cref="TableRefusedException">The record cannot be converted.</exception>
    public SinkRecord? Require(JournalTable table, ReadRecord record)
    {
        var item = Convert(table, record);
        return item.Failure is { } failure ? throw Refusal(table, failure) : item.Record;
    }
}
