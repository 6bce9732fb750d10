using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Sources;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>
/// The record keys that the stream has published since a search for deleted rows began, which must not be deleted. Used
/// only during a turn at the stream's head.
/// </summary>
/// <param name="pipeline">Maps topics and keys through the transforms. A separate instance from the search's.</param>
internal sealed class SweepWindow(RecordPipeline pipeline)
{
    private readonly HashSet<(string Topic, UInt128 Key)> _changed = [];
    private readonly JsonOutput _key = new();

    public void Changed(TableSchema table, RowChange change)
    {
        if (change.Operation is not (Operation.Create or Operation.Update))
            return;
        _key.Clear();
        table.WriteKeyPayload(change.After, BeforeKind.None, change.Before, _key);
        var record = pipeline.Locate(table.Topic, new Payload(table.KeySchema, _key.Since(0)), out _);
        _changed.Add((record.Topic, SweptKeys.Digest(record.Key)));
    }

    /// <summary>The tombstones of the keys that are still without a row.</summary>
    public IEnumerable<SourceRecord> Tombstones(SweptKeys found) =>
        found.Keys.Where(key => !_changed.Contains((found.Topic, key.Digest)))
            .Select(key => new SourceRecord(found.Topic, key.Key, default) { Partition = key.Partition });
}
