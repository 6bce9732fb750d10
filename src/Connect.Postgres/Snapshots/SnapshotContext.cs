using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>What all reads of an attempt's tables share.</summary>
/// <param name="Config">The connector's properties.</param>
/// <param name="Endpoint">The database.</param>
/// <param name="Filter">Chooses the tables.</param>
/// <param name="Schemas">Builds table schemas.</param>
internal sealed record SnapshotContext(
    ConnectorConfig Config, PostgresEndpoint Endpoint, TableFilter Filter, TableSchemas Schemas);
