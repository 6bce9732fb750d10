using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>The digests of a definition that the target was given, and of what it prints for it.</summary>
/// <param name="Given">Null if both databases print the same.</param>
/// <param name="Printed">Null until the target has been read again.</param>
internal sealed record Reprint(string? Given = null, string? Printed = null);

/// <summary>What a target stores about its objects.</summary>
/// <param name="Objects">The keys of those that the source has had too. All others are the user's.</param>
/// <param name="IsActive">Whether a cutover has begun to activate the target.</param>
internal sealed record ObjectLedger(Dictionary<string, Reprint> Objects, bool IsActive)
{
    private const string Item = "objects";

    /// <summary>
    /// The source's fingerprint at a cutover. While it has that, the application may be changing the target's objects.
    /// </summary>
    public string? CompletedAt { get; init; }

    /// <summary>Lists what only an activation gives the target; null if nothing.</summary>
    public string? Withheld { get; init; }

    [JsonIgnore]
    public bool AwaitsReading => Objects.Values.Any(it => it is { Given: not null, Printed: null });

    public static async Task<ObjectLedger> ReadAsync(IOriginStore store, CancellationToken cancellation) =>
        (await store.ReadOriginsAsync([Item], cancellation)).TryGetValue(Item, out var json)
            ? JsonSerializer.Deserialize(json, LedgerJson.Default.ObjectLedger)!
            : new([], IsActive: false);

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

    /// <summary>Takes what both databases have, and forgets what the target no longer has.</summary>
    public void NoteRead(ObjectCatalogs catalogs)
    {
        var gone = Objects.Keys.Where(key => !catalogs.Present.ContainsKey(key)).ToList();
        foreach (var key in gone)
            Objects.Remove(key);
        foreach (var (key, present) in catalogs.Present)
        {
            if (Objects.GetValueOrDefault(key) is { Given: { } given, Printed: null })
                Objects[key] = given == DigestOf(present) ? new() : new(given, DigestOf(present));
            else if (catalogs.Wanted.GetValueOrDefault(key) is { Obstacle: null } wanted && IsKept(wanted))
                Objects.TryAdd(key, new());
            else if (gone.Exists(former => HasMoved(present, former)))
                Objects.TryAdd(key, new());
        }
    }

    /// <summary>Whether an object has had a key before a migration renamed its table, or a type of its arguments.
    /// </summary>
    private static bool HasMoved(DatabaseObject it, string former) => it.Kind switch
    {
        Kinds.Trigger or Kinds.Policy => former.StartsWith($"{it.Kind} ", StringComparison.Ordinal)
            && former.EndsWith($".{it.Name.Split('.')[^1]}", StringComparison.Ordinal),
        Kinds.Function or Kinds.Procedure => it.Variant.Contains('.', StringComparison.Ordinal)
            && former.StartsWith($"{it.Kind} {it.Name}(", StringComparison.Ordinal),
        _ => false,
    };

    /// <summary>The parts of tables have their own record.</summary>
    private static bool IsKept(DatabaseObject it) => it.Drop is not null && !(it.IsOfTables && it.Parent is not null);

    private static string DigestOf(DatabaseObject it) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(it.Definition)), 0, 12);
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(ObjectLedger))]
internal sealed partial class LedgerJson : JsonSerializerContext;
