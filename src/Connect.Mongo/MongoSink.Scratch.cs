using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Selftests;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>A selftest's place: the collections with its prefix.</summary>
public sealed partial class MongoSink : IScratchTarget
{
    Dictionary<string, string> IScratchTarget.ScratchPropertiesOf(ConnectorConfig config) =>
        new() { [MongoProperties.OffsetsCollection] = $"{config.Name}_offsets" };

    async Task IScratchTarget.RemoveScratchAsync(
        ConnectorConfig config, IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        using var mongo = await MongoConnection.OpenAsync(new MongoSettings(config, flavor), cancellation);
        using var names = await mongo.Database.ListCollectionNamesAsync(null, cancellation);
        foreach (var name in await names.ToListAsync(cancellation))
        {
            if (name.StartsWith($"{config.Name}_", StringComparison.Ordinal))
                await mongo.Database.DropCollectionAsync(name, cancellation);
        }
    }
}
