using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>The digests of a definition that the target was given, and of what it prints for it.</summary>
/// <param name="Given">Null if it is not known.</param>
/// <param name="Printed">Null until the target has been read again.</param>
internal sealed record Reprint(string? Given = null, string? Printed = null);

/// <summary>A statement that turns on again what a pipeline has turned off.</summary>
/// <param name="Session">See <see cref="DatabaseObject.Session"/>.</param>
internal sealed record Restoration(string Kind, string Name, string Sql, string? Session = null);

/// <summary>What a target stores about its objects.</summary>
/// <param name="Objects">The keys of those that the pipeline may replace and drop. All others are the user's.</param>
/// <param name="IsActive">Whether a cutover has begun to activate the target.</param>
internal sealed record ObjectLedger(Dictionary<string, Reprint> Objects, bool IsActive)
{
    /// <summary>In PostgreSQL, excludes the other writers of a ledger until the transaction ends.</summary>
    public const string Lock = "SELECT pg_advisory_xact_lock(hashtext('millrace objects'))";

    private const string Item = "objects";

    /// <summary>
    /// The source's fingerprint at a cutover. While it has that, the application may be changing the target's objects.
    /// </summary>
    public string? CompletedAt { get; init; }

    /// <summary>Lists what only an activation gives the target; null if nothing.</summary>
    public string? Withheld { get; init; }

    /// <summary>What the pipeline's deletion runs. Null in a ledger of release 0.5.0.</summary>
    public List<Restoration>? Restorations { get; init; }

    /// <summary>The keys of the objects that the target had by itself, and lacks while it is passive.</summary>
    public HashSet<string> TurnedOff { get => field ??= []; init; }

    /// <summary>The digest of the target's tables at the last reading.</summary>
    public string? Tables { get; set; }

    /// <summary>Rises with each commit of statements, also of those that change nothing else in the ledger.</summary>
    public long Revision { get; set; }

    [JsonIgnore]
    public bool AwaitsReading => Objects.Values.Any(it => it is { Given: not null, Printed: null });

    public static async Task<ObjectLedger> ReadAsync(IOriginStore store, CancellationToken cancellation) =>
        (await store.ReadOriginsAsync([Item], cancellation)).TryGetValue(Item, out var json)
            ? JsonSerializer.Deserialize(json, LedgerJson.Default.ObjectLedger)!
            : new([], IsActive: false);

    /// <summary>Notes, in PostgreSQL's open transaction, that a table's migration has created these objects.</summary>
    public static async Task NoteMigratedAsync(
        Database database, IOriginStore store, List<string> keys, CancellationToken cancellation)
    {
        if (keys.Count == 0)
            return;
        await database.QueryAsync(Lock, cancellation);
        var ledger = await ReadAsync(store, cancellation);
        foreach (var key in keys)
            ledger.Objects[key] = new();
        await ledger.WriteAsync(store, cancellation);
    }

    public Task WriteAsync(IOriginStore store, CancellationToken cancellation) =>
        store.WriteOriginAsync(Item, Encode(), cancellation);

    public string Encode() => JsonSerializer.Serialize(this, LedgerJson.Default.ObjectLedger);

    public bool AreEqual(DatabaseObject wanted, DatabaseObject present) =>
        wanted.Definition == present.Definition
        || (Objects.GetValueOrDefault(wanted.Key) is { } known && known.Given == DigestOf(wanted)
            && (known.Printed is null || known.Printed == DigestOf(present)));

    public void NoteCreated(DatabaseObject wanted)
    {
        if (IsKept(wanted))
            Objects[wanted.Key] = new(wanted.IsReprinted ? DigestOf(wanted) : null);
    }

    public bool IsUsers(DatabaseObject present) => IsKept(present) && !Objects.ContainsKey(present.Key);

    /// <summary>Takes an object of an old database, from which the new one has got it.</summary>
    public void NoteOriginal(DatabaseObject wanted, DatabaseObject present)
    {
        if (!IsKept(present))
            return;
        Objects[present.Key] = ReprintOf(wanted, present);
        if (present.Phase == ObjectPhase.Activation)
            TurnedOff.Add(present.Key);
    }

    /// <summary>Takes what has come with the tables, and forgets what the user has dropped or replaced.</summary>
    public void NoteRead(ObjectCatalogs catalogs)
    {
        var gone = Objects.Keys.Where(key => !catalogs.Present.ContainsKey(key)).ToList();
        foreach (var key in gone)
            Objects.Remove(key);
        var tables = DigestOf(string.Concat(
            catalogs.Present.Values.Where(it => it.IsOfTables).Select(it => it.Key + it.Definition)));
        var isMigrated = tables != Tables && !catalogs.HasOnlyUnrelatedMigrations;
        foreach (var (key, present) in catalogs.Present)
        {
            var wanted = catalogs.Wanted.GetValueOrDefault(key);
            if (IsUsers(present)
                && (MayTake(present, catalogs) || gone.Exists(former => HasMoved(present, former, wanted is not null))))
                Objects[key] = new();
            if (present is { IsReprinted: true, Create: not null } && Objects.TryGetValue(key, out var known))
                NotePrinted(known, wanted, present, isMigrated);
        }
        Tables = tables;
    }

    /// <summary>A migration can change how an object is printed, but it does so in both databases.</summary>
    private void NotePrinted(Reprint known, DatabaseObject? wanted, DatabaseObject present, bool isMigrated)
    {
        var isChanged = known.Printed is not null && known.Printed != DigestOf(present);
        var isChangedInSource = wanted is null || known.Given != DigestOf(wanted);
        if (wanted?.Definition == present.Definition)
            Objects[present.Key] = ReprintOf(present, present);
        else if (!isChanged)
            Objects[present.Key] = known with { Printed = DigestOf(present) };
        else if (isMigrated && isChangedInSource)
            Objects[present.Key] = new();
        else
            Objects.Remove(present.Key);
    }

    /// <summary>Whether an object is a by-product of the pipeline's statements, or is equal and adopted.</summary>
    private bool MayTake(DatabaseObject present, ObjectCatalogs catalogs)
    {
        var parent = catalogs.Present.GetValueOrDefault(present.Parent ?? "");
        if (catalogs.Wanted.GetValueOrDefault(present.Key) is not { Obstacle: null } wanted
            || (parent is not null && IsUsers(parent)))
            return false;
        var isAttribute = parent is not null && !present.IsReprinted;
        return present.Kind switch
        {
            Kinds.Extension => false, // Its tables may have the user's rows.
            Kinds.Type or Kinds.Sequence when present.IsOfTables && wanted.IsOfTables => true,
            Kinds.Domain when present.IsOfTables && OnlyLacksRules(present, wanted) => true,
            Kinds.EnabledTrigger => true,
            Kinds.Comment when parent?.Kind == Kinds.Extension => true,
            Kinds.Grant when catalogs.DefaultGrantees.Overlaps(present.Roles) => true,
            _ => wanted.Definition == present.Definition
                && (catalogs.Adopts || isAttribute || catalogs.NeededByTables.Contains(present.Key)),
        };
    }

    /// <summary>A table's domain is created without the default and the checks that call the source's code.</summary>
    private static bool OnlyLacksRules(DatabaseObject present, DatabaseObject wanted)
    {
        var wantedLines = wanted.Definition.Split('\n');
        return present.Definition.Split('\n').Except(wantedLines)
            .All(line => wantedLines[0].StartsWith($"{line} DEFAULT ", StringComparison.Ordinal));
    }

    private static Reprint ReprintOf(DatabaseObject wanted, DatabaseObject present) =>
        present.IsReprinted ? new(DigestOf(wanted), DigestOf(present)) : new();

    /// <summary>Whether an object has had a key before a migration renamed its table, or a type of its arguments.
    /// </summary>
    private static bool HasMoved(DatabaseObject it, string former, bool isWanted) => it.Kind switch
    {
        Kinds.Trigger or Kinds.Policy or Kinds.Rule => former.StartsWith($"{it.Kind} ", StringComparison.Ordinal)
            && former.EndsWith($".{it.Name.Split('.')[^1]}", StringComparison.Ordinal),
        Kinds.Function or Kinds.Procedure => it.Variant.Contains('.', StringComparison.Ordinal)
            && former.StartsWith($"{it.Kind} {it.Name}(", StringComparison.Ordinal),
        Kinds.Grant => former.StartsWith($"{it.Kind} ", StringComparison.Ordinal)
            && former.Contains($".{it.Roles[0]} on ", StringComparison.Ordinal) && isWanted,
        Kinds.Comment => former.StartsWith($"{it.Kind} ", StringComparison.Ordinal) && isWanted,
        _ => false,
    };

    /// <summary>The parts of tables have their own record.</summary>
    private static bool IsKept(DatabaseObject it) => it.Drop is not null && !(it.IsOfTables && it.Parent is not null);

    private static string DigestOf(DatabaseObject it) => DigestOf(it.Definition);

    private static string DigestOf(string text) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 12);
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(ObjectLedger))]
internal sealed partial class LedgerJson : JsonSerializerContext;
