using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>The items of a <see cref="PipelineStore"/> with one prefix. A write joins an open transaction.</summary>
internal sealed class StoredTexts(Database database, string prefix) : IOriginStore
{
    /// <summary>For the marks of migrations. A plain sink's are elsewhere, since it has other offsets.</summary>
    public const string Marks = "mark ";
    public const string Definitions = "table ";

    private readonly PipelineStore _store = new(database);

    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation) =>
        (await _store.ReadAllAsync(topics.Select(name => prefix + name), cancellation))
        .ToDictionary(item => item.Key[prefix.Length..], item => item.Value);

    public async Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation)
    {
        var wasOpen = database.IsInTransaction;
        await _store.WriteAsync(prefix + topic, origin, cancellation);
        if (!wasOpen)
            await database.EndAsync(cancellation);
    }
}
