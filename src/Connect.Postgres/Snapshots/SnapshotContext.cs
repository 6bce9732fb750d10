using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Events;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>The dependencies shared by all snapshots of a connector.</summary>
/// <param name="Config">The connector's properties.</param>
/// <param name="Endpoint">The database.</param>
/// <param name="Schemas">Builds table schemas.</param>
/// <param name="Encode">Creates a publisher for an additional task.</param>
/// <param name="Writer">Writes records to Kafka.</param>
/// <param name="Report">Reports progress.</param>
internal sealed record SnapshotContext(ConnectorConfig Config, PostgresEndpoint Endpoint, TableSchemas Schemas,
    Func<IRecordWriter, PostgresPublisher> Encode, TransactionWriter Writer, SnapshotReport Report)
{
    /// <summary>Creates a part for one table's records. Without transforms, they all go to one topic batch.</summary>
    public TransactionPart NewPart() => Config[CaptureProperties.Transforms].Count > 0 ? new TransactionPart(1 << 20)
        : new TransactionPart { Batch = new TopicBatch(Config.Compression()) };
}
