using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Transforms;

namespace Millrace.Connect.Postgres.Snapshots.Io;

/// <summary>Starts a <see cref="KeySweep"/> over PostgreSQL's tables.</summary>
internal sealed class TopicSweep(ConnectorConfig config, string bootstrapServers, ChunkReader reader)
{
    private readonly KeySweep _search = new(LsnPosition.Access(config, bootstrapServers));

    public Sweep Start(TableSnapshot table, CancellationToken cancellation)
    {
        var running = new HashSet<uint>();
        return new(Task.Run(() => RunAsync(table, running, cancellation), CancellationToken.None))
        {
            Running = running,
            Pipeline = new RecordPipeline(config, _ => { }),
        };
    }

    private async Task<SweptKeys> RunAsync(TableSnapshot table, HashSet<uint> running, CancellationToken cancellation)
    {
        var found = new SweptKeys();
        await _search.RunAsync(table, await reader.ReadNamesAsync(cancellation), found, async present =>
        {
            if (await reader.ReadKeysAsync(table.Table, present.Invoke, cancellation)
                is not var ((_, schema, _), seen, high))
                return null;
            running.UnionWith(seen.Running);
            return new KeyScan(schema.Keys.Count > 0, new LsnPosition(high));
        }, cancellation);
        return found;
    }
}
