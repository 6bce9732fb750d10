using System.Text.Json;
using Millrace.Connect.Jdbc.Config;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Remembers which table the pipeline has filled under each name, to notice one that others drop or replace. The ids
/// are stored in the target, so this also holds for the time between two sessions.
/// </summary>
internal sealed class WatchedTables(TargetCatalog catalog, PipelineStore store)
{
    public const string Item = "tables";

    /// <summary>The tables whose ids the next commit reads and stores.</summary>
    private readonly HashSet<TableName> _renewed = [];

    /// <summary>Null for a table that is rightly absent, such as that of an empty collection.</summary>
    private Dictionary<string, string?> _ids = [];

    public bool HasRenewed => _renewed.Count > 0;

    public async Task LoadAsync(CancellationToken cancellation)
    {
        if (await store.ReadAsync(Item, cancellation) is { Length: > 0 } json)
            _ids = JsonSerializer.Deserialize(json, TargetJson.Default.DictionaryStringString)!;
    }

    public bool HasExisted(TableName table) => _ids.GetValueOrDefault(catalog.KeyOf(table)) is not null;

    /// <summary>Accepts a table as it is at the next commit, because the pipeline has copied or created it.</summary>
    public void Renew(TableName table) => _renewed.Add(table);

    public async Task<HashSet<TableName>> LostAsync(IReadOnlyList<TableName> tables, CancellationToken cancellation)
    {
        var present = await catalog.IdsAsync(tables.Select(table => table.Schema), cancellation);
        var lost = new HashSet<TableName>();
        foreach (var table in tables.Where(table => !_renewed.Contains(table)))
        {
            var id = present.GetValueOrDefault(catalog.KeyOf(table));
            var isKnown = _ids.TryGetValue(catalog.KeyOf(table), out var known);
            if (known is null && id is not null)
                Renew(table);
            else if (!isKnown || known != id)
                lost.Add(table);
        }
        return lost;
    }

    /// <summary>Called before a commit. It opens a transaction only if it has something to store.</summary>
    public async Task SaveAsync(CancellationToken cancellation)
    {
        if (!HasRenewed)
            return;
        var present = await catalog.IdsAsync(_renewed.Select(table => table.Schema), cancellation);
        foreach (var key in _renewed.Select(catalog.KeyOf))
            _ids[key] = present.GetValueOrDefault(key);
        _renewed.Clear();
        var json = JsonSerializer.Serialize(_ids, TargetJson.Default.DictionaryStringString);
        await store.WriteAsync(Item, json, cancellation);
    }
}
