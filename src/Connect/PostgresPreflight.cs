using Confluent.Kafka;
using Millrace.Connect.Checks;
using Millrace.Connect.Checks.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Runtime;
using Millrace.Connect.Runtime.Io;
using Millrace.Connect.Snapshots;
using Npgsql;

namespace Millrace.Connect;

/// <summary>Says what a start of the connector would stumble over, and what is good to know. Changes nothing, neither
/// in the database nor in the log.</summary>
public sealed class PostgresPreflight(ConnectorConfig config, string bootstrapServers)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private readonly PostgresEndpoint _endpoint = PostgresEndpoint.Of(config);
    private readonly string _slot = config.String("slot.name");

    public async Task<IReadOnlyList<Finding>> RunAsync(CancellationToken cancellation)
    {
        try
        {
            await using var sql = new NpgsqlConnection(_endpoint.ConnectionString("millrace preflight", 60));
            await SqlSession.OpenAsync(sql, cancellation);
            var found = new List<Finding>();
            // The slot first: a connector that runs moves it beyond a position that was read before.
            var slot = await ReplicationSlot.ReadAsync(sql, _slot, cancellation);
            var stored = await StoredAsync(found, cancellation);
            var filter = new TableFilter(config);
            foreach (var added in SnapshotQueue.FromJson(stored?.Offset?.IncrementalSnapshot).AddedTables)
                filter.Add(added);
            var tables = await new Catalog(sql).TablesAsync(null, cancellation);
            found.InsertRange(0, await new Preflight(sql, config, filter).RunAsync(tables, cancellation));
            if (stored is not null && !found.Exists(
                f => f.Name is "replication_privilege" or "senders_exhausted" or "slot_of_another"))
                found.AddRange(await PositionAsync(sql, slot, stored, filter, tables, cancellation));
            return found;
        }
        catch (Exception e) when (PostgresErrors.Fatal(e, _endpoint, _slot) is { } refused)
        {
            return [new Finding("refused", refused.Problem, refused.Remedy)];
        }
        catch (Exception e) when (PostgresErrors.IsRetriable(e))
        {
            return
            [
                new Finding("unreachable", PostgresErrors.Describe(e, _endpoint),
                    "start PostgreSQL, or correct database.hostname and database.port") { Severity = Severity.Wait },
            ];
        }
    }

    /// <summary>Compares the slot and the publication with what the connector last stored.</summary>
    private async Task<List<Finding>> PositionAsync(NpgsqlConnection sql, ReplicationSlot? slot, StoredState stored,
        TableFilter filter, IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        if (stored.Offset is null)
            return slot is not null && SlotStart.Unknown(config) is { } unknown ? [unknown] : [];
        if (!stored.Offset.SnapshotCompleted || config.String("snapshot.mode") == "initial_only")
            return [];
        await using var replication = await Opening.OpenAsync(_endpoint, "millrace preflight", cancellation);
        var gaps = new List<Gap>();
        if (Gaps.OfSlot(stored.Offset, slot, replication.Server, _slot) is { } lost)
            gaps.Add(lost);
        var publication = new Publication(sql, config);
        if (stored.Publication is { } before)
            gaps.AddRange(Gaps.OfPublication(before, await publication.StateAsync(cancellation),
                filter.Captured(tables), publication.Operations, config.String("publication.name")));
        return [.. gaps.Select(gap => SlotStart.Missing(config, gap))];
    }

    /// <summary>Null if nobody says what is stored.</summary>
    private async Task<StoredState?> StoredAsync(List<Finding> found, CancellationToken cancellation)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(Patience);
        try
        {
            var kafka = new KafkaEndpoint(bootstrapServers, config);
            return await new OffsetStore(kafka, config, _ => { }).PeekAsync(patience.Token);
        }
        catch (Exception e) when (e is KafkaException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            found.Add(new Finding("position_unknown", $"no Kafka broker at {bootstrapServers} says where the connector "
                + "stopped: whether changes are missing since is not checked", "start it, or name it with --bootstrap")
            {
                Severity = Severity.Hint,
            });
            return null;
        }
    }
}
