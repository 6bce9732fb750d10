using Millrace.Client.Producing;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

public sealed partial class SqlSession
{
    private static readonly TimeSpan InsertTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Writes all rows in one Kafka transaction, and returns when readers see them.</summary>
    private async Task<SqlResult> InsertAsync(Insertion insertion, Catalog catalog, CancellationToken cancellation)
    {
        var target = insertion.Target;
        var rows = await SelectAsync(insertion.Plan, catalog, cancellation);
        await PrepareTargetAsync(target, cancellation);
        var (encoder, row, count) = (new RecordEncoder(target), new Datum[target.Columns.Count], 0L);
        await Topics.Blocking(() =>
        {
            using var lease = engine.InsertIds.Rent();
            using var producer = new TransactionalProducer(
                engine.Server, new ProducerOptions(lease.Id, InsertTimeout), engine.Host.Log);
            try
            {
                producer.Open(cancellation);
                foreach (var values in rows.Batches.ToBlockingEnumerable(cancellation).SelectMany(batch => batch.Rows))
                {
                    var now = engine.Host.Time.GetUtcNow().ToUnixTimeMilliseconds();
                    producer.Insert(target.Topic!, encoder.Encode(insertion.Place(values, row)), now, cancellation);
                    count++;
                }
                producer.Commit(CancellationToken.None);

                // The next epoch of the producer begins only after the markers are written.
                producer.Open(CancellationToken.None);
            }
            finally
            {
                producer.Abort();
            }
        });
        if (target.Kind == ObjectKind.Stream && insertion.Plan.Inputs.Any(input => input.Kind == ObjectKind.Stream))
            Notice("the statement has run once; add EMIT CHANGES to insert later rows too");
        return new SqlResult($"INSERT 0 {count}");
    }

    /// <summary>Stores a continuous INSERT under a new name. It then runs as a materialized view does.</summary>
    private async Task<SqlResult> StartInsertAsync(InsertStatement insert, CancellationToken cancellation)
    {
        var entry = await StoreAsync(async (catalog, id, undo) =>
        {
            var (target, _, plan) = Insertion.Of(insert, catalog.Context);
            RequireModels(plan);
            await RequireAsync(TopicOperation.Read, plan.Inputs, cancellation);
            await PrepareTargetAsync(target, cancellation);
            RequireFreePlace(catalog, insert.At);
            if (catalog.Entries.Values.FirstOrDefault(it => it.Sql == insert.Text) is { } same)
                throw new SqlException(
                    SqlState.DuplicateTable, $"this statement runs already as \"{same.Name}\"", insert.At);
            var name = Enumerable.Range(1, MaxObjects).Select(number => $"insert_{target.Name}_{number}")
                .First(it => !catalog.Entries.ContainsKey(it));
            var query = new CatalogEntry(name, ObjectKind.Query, insert.Text, id) { Owner = caller.User };
            RequireNoLoop(query, catalog, insert.Target.At);
            return await CreateChangelogAsync(
                query, plan.Inputs.Append(target).Select(it => it.Topic!), undo, cancellation);
        }, cancellation);
        Notice($"the statement runs until DROP QUERY {SqlType.Quote(entry.Name)}");
        await AwaitCreatedAsync(entry, cancellation);
        return new SqlResult("CREATE QUERY");
    }

    /// <summary>Creates a missing topic, and checks the user's permission, since the server writes it.</summary>
    private async Task PrepareTargetAsync(Relation target, CancellationToken cancellation)
    {
        if ((await _router.PartitionsAsync(target.Topic!, cancellation)).Count == 0)
            await _router.CreateTopicAsync(target.Topic!, target.Key is not null, cancellation, partitions: -1);
        await RequireAsync(TopicOperation.Write, [target], cancellation);
    }
}
