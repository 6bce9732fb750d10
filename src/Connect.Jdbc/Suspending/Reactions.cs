using System.Text.Json.Serialization;

namespace Millrace.Connect.Jdbc.Suspending;

/// <summary>A foreign key, trigger or rule that acts on an owner's writes. Its names and texts are quoted.</summary>
/// <param name="Kind">Its keywords, in lower case.</param>
/// <param name="Columns">Null unless it is a foreign key.</param>
/// <param name="IsAllowed">Whether the user may both suspend and restore it.</param>
internal sealed record LiveReaction(string Kind, string Table, string Name, string Placeholder, string Note,
    IReadOnlyList<string>? Columns, string? Comment, bool IsPartitioned, bool IsAllowed)
{
    public string Suspend() =>
        (Columns is null ? $"ALTER TABLE {Table} DISABLE {Kind} {Name}; " : "")
        + $"ALTER TABLE {Table} DROP CONSTRAINT IF EXISTS {Placeholder}; "
        + $"ALTER TABLE {Table} ADD CONSTRAINT {Placeholder} "
        + $"CHECK (true OR ROW({string.Join(", ", [$"{Note}::text", .. Columns ?? []])}) IS NULL)"
        + (IsPartitioned ? " NOT VALID" : " NO INHERIT NOT VALID")
        + (Comment is null ? "" : $"; COMMENT ON CONSTRAINT {Name} ON {Table} IS {Comment}");

    public override string ToString() => $"{Kind} {Name} of {Table}";
}

/// <summary>What a placeholder stands for. Its names and texts are quoted, except the full name.</summary>
/// <param name="Validating">The placeholder's name while its foreign key awaits validation.</param>
/// <param name="Clause">A foreign key's definition; null if its parent is not found.</param>
/// <param name="Leaves">Null unless the table is partitioned.</param>
/// <param name="Bytes">The size of the tables that a validation reads.</param>
/// <param name="IsObsolete">Whether it has been dropped since, or its parent has.</param>
internal sealed record SuspendedReaction(string Kind, string Table, string FullName, string Name, string Placeholder,
    string Validating, string? Clause, bool IsValid, string? Comment, IReadOnlyList<string>? Leaves, long? Bytes,
    bool IsObsolete)
{
    /// <summary>Smaller tables are validated within milliseconds.</summary>
    private const long LargeBytes = 1 << 20;

    public bool AwaitsValidation => IsKey && Placeholder == Validating;

    public bool LacksParent => IsKey && Clause is null;

    public bool MayValidateLater => IsKey && IsValid && Leaves is not [];

    public bool IsLarge => Bytes > LargeBytes;

    private bool IsKey => Kind == "foreign key";

    /// <summary>Before version 18, a partitioned table takes no foreign key that is NOT VALID.</summary>
    private IReadOnlyList<string> Stores => Leaves ?? [Table];

    private string Commenting => Comment is null ? "" : $"; COMMENT ON CONSTRAINT {Name} ON {Table} IS {Comment}";

    public string Forget() => $"ALTER TABLE {Table} DROP CONSTRAINT {Placeholder}";

    public string Restore() => $"{Forget()}; " + (IsKey
        ? Add(Table) + (IsValid ? "" : " NOT VALID") + Commenting
        : $"ALTER TABLE {Table} ENABLE {Kind} {Name}");

    /// <summary>Enforces a foreign key for new rows, without reading the old ones.</summary>
    public string RestoreUnvalidated() => $"ALTER TABLE {Table} RENAME CONSTRAINT {Name} TO {Validating}"
        + string.Concat(Stores.Select(table => $"; {Add(table)} NOT VALID")) + (Leaves is null ? Commenting : "");

    /// <summary>Undoes <see cref="RestoreUnvalidated"/>.</summary>
    public string SuspendAgain() =>
        string.Concat(Stores.Select(table => $"ALTER TABLE {table} DROP CONSTRAINT IF EXISTS {Name}; "))
        + $"ALTER TABLE {Table} RENAME CONSTRAINT {Validating} TO {Name}";

    /// <summary>These read the old rows, and block no reads or writes.</summary>
    public IEnumerable<string> Validations() =>
        Stores.Select(table => $"ALTER TABLE {table} VALIDATE CONSTRAINT {Name}");

    /// <summary>A partitioned table adopts the valid keys of its partitions without reading them.</summary>
    public string EndValidation() => Leaves is null ? Forget() : Restore();

    public override string ToString() => $"{Kind} {Name} of {Table}";

    private string Add(string table) => $"ALTER TABLE {table} ADD CONSTRAINT {Name} {Clause}";
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(LiveReaction))]
[JsonSerializable(typeof(SuspendedReaction))]
internal sealed partial class ReactionJson : JsonSerializerContext;
