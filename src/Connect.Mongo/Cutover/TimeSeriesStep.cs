using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Targets;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>Time series have no change stream and no key, so the pause copies each of them whole.</summary>
internal sealed class TimeSeriesStep(DatabasePair databases) : ICutoverStep
{
    private const string Kind = "time series";

    private TargetContext Context => databases.Context.Target;

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation)
    {
        var found = new List<Difference>();
        foreach (var pair in await ReadAsync(cancellation))
        {
            var mayReplace = await MayReplaceAsync(pair, cancellation);
            var detail = mayReplace ? "it has no change stream, so each cutover copies it after the writers' end"
                : "the target's may have documents of its own. If you drop it there, it is copied again";
            found.Add(new(Kind, pair.FullName, detail)
            {
                Repair = !mayReplace ? CutoverRepair.None
                    : pair.Present is null ? CutoverRepair.Complete : CutoverRepair.Always,
            });
        }
        return found;
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        foreach (var pair in await ReadAsync(cancellation))
        {
            if (!await MayReplaceAsync(pair, cancellation))
                continue;
            var count = await CountAsync(databases.Source, pair.Source.Name, cancellation);
            var creation = pair.Create(pair.Source.Options);
            await RunAsync(pair.Present is null ? [creation] : [pair.Drop, creation], cancellation);
            await Context.Notes.WriteAsync(NoteOf(pair), $"{count}", cancellation);
            await CopyAsync(pair, cancellation);
            await RunAsync(pair.Source.Indexes.Select(pair.CreateIndex), cancellation);

            // Expiry may remove documents meanwhile, but only a writer adds some.
            if (await CountAsync(databases.Source, pair.Source.Name, cancellation) is var later && later > count)
            {
                await Context.Notes.WriteAsync(NoteOf(pair), $"{later}", cancellation);
                throw new ConnectorException($"time series {pair.FullName} is still being written",
                    "stop its writers, and run " + Remedy.Command(RemedyCommand.Cutover, Context.Config.Name));
            }
            databases.Context.Report($"copied time series {pair.FullName}: {count} documents");
        }
    }

    /// <summary>The way back may replace only the documents that the new database has got.</summary>
    public async Task DeactivateAsync(CancellationToken cancellation)
    {
        foreach (var pair in databases.Context.LeftAtTurn is null ? [] : await ReadAsync(cancellation))
        {
            var isCopied = databases.Context.IsOriginal(pair.FullName);
            var count = isCopied ? await CountAsync(databases.Target, pair.Name, cancellation) : 0;
            await Context.Notes.WriteAsync(NoteOf(pair), $"{count}", cancellation);
        }
    }

    /// <summary>The note has the number of copied documents.</summary>
    private static string NoteOf(CollectionPair pair) => $"{Kind} {pair.Name}";

    private static Task<long> CountAsync(IMongoDatabase database, string name, CancellationToken cancellation) =>
        database.GetCollection<BsonDocument>(name).CountDocumentsAsync(new BsonDocument(), null, cancellation);

    private async Task<List<CollectionPair>> ReadAsync(CancellationToken cancellation) =>
        (await databases.ReadAsync(cancellation)).FindAll(pair => pair.Source.Type == ListedCollection.TimeSeries);

    /// <summary>Further documents are the user's, or those of an application that has moved already.</summary>
    private async Task<bool> MayReplaceAsync(CollectionPair pair, CancellationToken cancellation)
    {
        if (pair.Present is { } present && (Context.IsActive || present.Type != ListedCollection.TimeSeries))
            return false;
        var isKnown = long.TryParse(await Context.Notes.ReadAsync(NoteOf(pair), cancellation), out var copied);
        return (!isKnown && new PipelineSettings(Context.Config.Given).Adopts)
            || await CountAsync(databases.Target, pair.Name, cancellation) <= copied;
    }

    private async Task RunAsync(IEnumerable<BsonDocument> commands, CancellationToken cancellation)
    {
        if (await databases.TryAsync(commands, cancellation) is { } refusal)
            throw new ConnectorException(refusal.Problem, refusal.Cure);
    }

    private async Task CopyAsync(CollectionPair pair, CancellationToken cancellation)
    {
        var copy = databases.Target.GetCollection<BsonDocument>(pair.Name, new() { AssignIdOnInsert = false });
        using var cursor = await databases.Source.GetCollection<BsonDocument>(pair.Source.Name)
            .FindAsync(new BsonDocument(), new FindOptions<BsonDocument> { BatchSize = 10_000 }, cancellation);
        while (await cursor.MoveNextAsync(cancellation))
        {
            if (cursor.Current.Any())
                await copy.InsertManyAsync(cursor.Current, new() { IsOrdered = false }, cancellation);
        }
    }
}
