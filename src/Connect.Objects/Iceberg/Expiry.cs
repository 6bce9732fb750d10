using System.Text.Json.Nodes;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Removes the oldest snapshots of a table that has one branch and names a retention, and deletes the files that only
/// they reach. A file that has left a branch does not return, so the oldest snapshot that stays protects the files of
/// all later ones.
/// </summary>
internal sealed class Expiry
{
    public const string MaxAge = Prefix + AgeSetting;
    public const string MinKept = Prefix + CountSetting;

    /// <summary>Iceberg's default of <see cref="MaxAge"/>.</summary>
    public const long DefaultAgeMs = 5 * 24 * 3_600_000L;
    private const string Prefix = "history.expire.";
    private const string AgeSetting = "max-snapshot-age-ms";
    private const string CountSetting = "min-snapshots-to-keep";

    /// <summary>An expiry reads the manifests of the snapshots that stay, so it waits until several are due.</summary>
    private const int MinSnapshots = 10;
    private const int MaxSnapshots = 500;
    private readonly Table _table;
    private readonly List<JsonNode> _due = [];

    /// <summary>The snapshots whose files must stay.</summary>
    private readonly List<JsonNode> _roots = [];

    public Expiry(Table table)
    {
        _table = table;
        if (!table.HasOneBranch || !HasRetention(table) || KeepsFiles(table))
            return;
        var others = table.Snapshots.ToDictionary(IdOf);
        var history = new List<JsonNode>();
        for (long? id = IdOf(table.Head!); id is not null && others.Remove(id.Value, out var snapshot);)
        {
            history.Add(snapshot);
            id = (long?)snapshot["parent-snapshot-id"];
        }
        var oldest = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - Retention(AgeSetting, DefaultAgeMs);
        var young = history.FindLastIndex(snapshot => (long)snapshot["timestamp-ms"]! >= oldest) + 1;
        var kept = (int)Math.Clamp(
            Math.Max(Retention(CountSetting, 1), Math.Max(young, history.Count - MaxSnapshots)),
            1, history.Count);
        var old = history[kept..].ToLookup(snapshot => table.NamedSnapshots.Contains(IdOf(snapshot)));
        _due = [.. old[false]];
        _roots = [history[0], history[kept - 1], .. old[true], .. others.Values];
    }

    public bool IsDue => _due.Count >= MinSnapshots;

    /// <summary>An expiry cannot be undone, so a table's history stays until its owner says how much to keep.</summary>
    public static bool HasRetention(Table table) => ((string[])[AgeSetting, CountSetting])
        .Any(name => table.Reference?[name] is not null || table.Properties.ContainsKey(Prefix + name));

    public static bool KeepsFiles(Table table) =>
        "false".Equals(table.Properties.GetValueOrDefault("gc.enabled"), StringComparison.OrdinalIgnoreCase);

    public async Task CommitAsync(RestCatalog catalog, CancellationToken cancellation)
    {
        using var files = new TableFiles(catalog, _table);
        var (liveManifests, liveFiles) = await ReachAsync(_roots, [], files, cancellation);
        var (manifests, listed) = await ReachAsync(_due, liveManifests, files, cancellation);
        var removal = new JsonObject
        {
            ["action"] = "remove-snapshots",
            ["snapshot-ids"] = new JsonArray([.. _due.Select(snapshot => (JsonNode)IdOf(snapshot))]),
        };
        if (!await catalog.CommitAsync(_table, [Snapshot.Unmoved(_table)], [removal], cancellation))
            return;

        // A catalog may keep a snapshot, for example one that has got a tag meanwhile.
        var current = await catalog.LoadAsync(_table.Name, _table.Branch, cancellation);
        if (current?.Snapshots.Select(IdOf).Intersect(_due.Select(IdOf)).Any() == false)
            await files.DeleteAsync([.. listed.Except(liveFiles), .. manifests, .. _due.Select(ListOf)], cancellation);
    }

    private static long IdOf(JsonNode snapshot) => (long)snapshot["snapshot-id"]!;

    private static string ListOf(JsonNode snapshot) => (string)snapshot["manifest-list"]!;

    /// <summary>The paths of the snapshots' manifests, and of the files in those.</summary>
    private static async Task<(HashSet<string> Manifests, HashSet<string> Files)> ReachAsync(
        List<JsonNode> snapshots, HashSet<string> skipped, TableFiles files, CancellationToken cancellation)
    {
        HashSet<string> manifests = [];
        HashSet<string> listed = [];
        foreach (var list in snapshots.Select(ListOf).Distinct())
        {
            foreach (var manifest in await Manifests.ReadListAsync(list, files, cancellation))
            {
                if (Manifests.PathOf(manifest) is var path && !skipped.Contains(path) && manifests.Add(path))
                    listed.UnionWith(
                        Manifests.Read(manifest, await files.GetAsync(path, cancellation)).Select(file => file.Path));
            }
        }
        return (manifests, listed);
    }

    /// <summary>The branch's own setting, or else the table's.</summary>
    private long Retention(string name, long standard) => (long?)_table.Reference![name]
        ?? (_table.Properties.GetValueOrDefault(Prefix + name) is not { } text ? standard
            : long.TryParse(text, out var number) ? number : long.MaxValue);
}
