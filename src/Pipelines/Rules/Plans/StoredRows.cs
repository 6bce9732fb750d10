using System.Runtime.CompilerServices;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Plans;

/// <summary>Finds a session's rows through a reader of its sink, which it opens when it is first needed.</summary>
internal sealed class StoredRows(ITarget target, ISink sink, ConnectorConfig config) : IStoredRows, IAsyncDisposable
{
    private readonly TableRecords _records = new(sink, config);
    private IRowFinder? _finder;

    public string TopicOf(JournalTable table) => _records.RoutedTopicOf(table);

    public async IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> FindAsync(
        IEnumerable<SinkRecord> lookups, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var chunk in lookups.Chunk(RowComparison.ChunkSize))
        {
            await target.PublishAsync(cancellation);
            _finder ??= (IRowFinder?)await sink.OpenReaderAsync(config, cancellation)
                ?? throw new InvalidOperationException("The target cannot find rows.");
            await foreach (var row in _finder.FindRowsAsync(chunk, cancellation))
                yield return row;
        }
    }

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _finder, null)?.DisposeAsync() ?? default;
}
