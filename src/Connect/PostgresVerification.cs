using System.Runtime.CompilerServices;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Runtime.Io;
using Millrace.Connect.Snapshots;
using Millrace.Connect.Snapshots.Io;
using Millrace.Connect.Verification;
using Millrace.Connect.Verification.Io;

namespace Millrace.Connect;

/// <summary>Proves that the topics of a connector are the tables that it captures, while both are live.</summary>
public sealed class PostgresVerification(ConnectorConfig config, string bootstrapServers)
{
    public const int UsualChunk = 50_000;

    private readonly PostgresEndpoint _endpoint = PostgresEndpoint.Of(config);
    private readonly TableFilter _filter = new(config);
    private string? _stalled; // the connector has not come on: the other tables need not wait for it again

    /// <summary>Gets a sentence on each key that differs.</summary>
    public Action<string>? Differs { get; init; }

    /// <summary>Gets a table, and how many of its rows are compared.</summary>
    public Action<string, long>? Progress { get; init; }

    /// <summary>Compares one table after the other.</summary>
    /// <param name="only">Expressions that choose among the captured tables; all if there are none.</param>
    /// <param name="chunkSize">Rows that are compared at a time.</param>
    /// <param name="cancellation">Ends it in the middle.</param>
    public async IAsyncEnumerable<VerifiedTable> RunAsync(
        IReadOnlyList<string> only, int chunkSize, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (config.ChangesRecords())
            throw new ConfigException("transforms", config.String("transforms"),
                "with these, or a converter, records are no events, which alone can be compared with the tables");
        var offsets = new OffsetStore(new KafkaEndpoint(bootstrapServers, config), config, _ => { });
        var stored = await offsets.PeekAsync(cancellation);
        foreach (var added in SnapshotQueue.FromJson(stored.Offset?.IncrementalSnapshot).AddedTables)
            _filter.Add(added);
        var schemas = new TableSchemas(_filter, config);
        await using var reader = new ChunkReader(_endpoint, "millrace verify", _filter, schemas, chunkSize);
        foreach (var table in await TablesAsync(only, cancellation))
            yield return _stalled is null ? await VerifyAsync(table, reader, cancellation) : new(table, 0, 0, _stalled);
    }

    private async Task<VerifiedTable> VerifyAsync(string table, ChunkReader reader, CancellationToken cancellation)
    {
        var verification = new TableVerification(
            table, reader, schema => new TopicFold(bootstrapServers, config, schema.Topic), Differs, Progress);
        string? problem = null;
        try
        {
            await verification.RunAsync(cancellation);
        }
        catch (UnreadableTableException e)
        {
            problem = e.Message;
        }
        catch (TimeoutException e)
        {
            problem = _stalled = e.Message;
        }
        return new VerifiedTable(table, verification.Rows, verification.Differences, problem);
    }

    private async Task<IReadOnlyList<string>> TablesAsync(
        IReadOnlyList<string> only, CancellationToken cancellation)
    {
        await using var sql = await SqlSession.OpenAsync(_endpoint, "millrace verify", 60, cancellation);
        return await new CapturedTables(sql, config, _filter).MatchAsync(
            only.Count == 0 ? [".*"] : only, cancellation);
    }
}

/// <summary>How a table and its topic compare.</summary>
/// <param name="Table">schema.table.</param>
/// <param name="Rows">So many were compared.</param>
/// <param name="Differences">Keys that differ.</param>
/// <param name="Problem">Why the rest could not be compared; null if it was.</param>
public sealed record VerifiedTable(string Table, long Rows, long Differences, string? Problem)
{
    /// <summary>0 only if the topic is the table.</summary>
    public long Wrong => Differences + (Problem is null ? 0 : 1);

    public override string ToString() => Problem is null ? $"{Table}: {Rows} rows, {Differences} differences"
        : $"{Table}: not compared: {Problem}";
}
