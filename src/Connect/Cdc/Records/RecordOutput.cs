using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Connect.Transforms;

namespace Millrace.Connect.Cdc.Records;

/// <summary>
/// Where one attempt of a <see cref="RecordSource"/> writes. Records become visible together with the offset that
/// follows them, or never. Owned by one task.
/// </summary>
internal sealed class RecordOutput(ConnectorConfig config, TransactionWriter writer, PartitionOffsets stored,
    RecordProgress progress, Action<Notice> log)
{
    private readonly RecordPipeline _pipeline = new(config, log, finding => progress.Findings.Add(finding, log));

    public ConnectorConfig Config => config;

    public RecordProgress Progress => progress;

    /// <summary>The stored offsets, with those of the completed transactions.</summary>
    public PartitionOffsets Offsets { get; private set; } = stored;

    /// <summary>Records that have been written since the last completed transaction.</summary>
    public long Uncompleted { get; private set; }

    /// <summary>Reports that the checks have passed.</summary>
    public void Started() => progress.Enter(Runtime.ConnectorState.Streaming);

    /// <summary>Replaces the findings that an earlier check with this name has reported.</summary>
    public void Report(Predicate<Finding> isOfCheck, IEnumerable<Finding> found) =>
        progress.Findings.Replace(isOfCheck, found, log);

    /// <summary>Adds a finding that stays until the connector is started again.</summary>
    public void Report(Finding finding) => progress.Findings.Add(finding, log);

    /// <summary>Applies the transforms and converters, and adds the record to the open transaction.</summary>
    public ValueTask WriteAsync(ConnectRecord record, CancellationToken cancellation)
    {
        Uncompleted++;
        progress.Captured();
        return _pipeline.Finish(record) is { } finished ? writer.WriteAsync(finished, cancellation) : default;
    }

    /// <summary>Ends the open transaction with a new offset of a partition.</summary>
    public ValueTask CompleteAsync(JsonObject partition, JsonObject offset, CancellationToken cancellation)
    {
        Offsets = Offsets.With(partition, offset);
        return CompleteAsync(cancellation);
    }

    /// <summary>Ends the open transaction without a change of the offsets.</summary>
    public ValueTask CompleteAsync(CancellationToken cancellation)
    {
        Uncompleted = 0;
        return writer.CompleteAsync(Offsets, cancellation);
    }
}
