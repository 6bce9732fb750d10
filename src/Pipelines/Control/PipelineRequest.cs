using Millrace.Connect;

namespace Millrace.Pipelines.Control;

/// <summary>What to copy from where to where.</summary>
/// <param name="Source">A <see cref="DatabaseUrl"/>.</param>
/// <param name="Target">Another.</param>
public sealed record PipelineRequest(string Source, string Target)
{
    private const int MaxListItems = 5000;
    private const int MaxItemLength = 500;

    /// <summary>Null for the name of the source's database.</summary>
    public string? Name { get; init; }

    /// <summary>Empty for all tables.</summary>
    public IReadOnlyList<string> Tables { get; init; } = [];

    public IReadOnlyList<string> Exclude { get; init; } = [];

    /// <summary>Columns, as TABLE.COLUMN or SCHEMA.TABLE.COLUMN.</summary>
    public IReadOnlyList<string> Mask { get; init; } = [];

    public string? SourcePassword { get; init; }

    public string? TargetPassword { get; init; }

    /// <summary>Accepts a MySQL source whose foreign keys change rows that its binlog does not have.</summary>
    public bool IgnoreCascades { get; init; }

    /// <summary>Lets migrations drop tables, columns and partitions in the target.</summary>
    public bool AllowDrops { get; init; }

    /// <summary>For a pipeline that exists, the ids of the migrations that the user has made in the target.</summary>
    public IReadOnlyList<string> SkipMigrations { get; init; } = [];

    /// <summary>A record would print the passwords.</summary>
    public override string ToString() => nameof(PipelineRequest);

    /// <exception cref="ConnectorException">A list, or one of its names, is too long.</exception>
    internal void CheckLimits()
    {
        const string Wildcard = "write * for any text, so that one name stands for several";
        CheckList("tables", Tables, Wildcard);
        CheckList("excluded tables", Exclude, Wildcard);
        CheckList("masks", Mask, Wildcard);
        CheckList("migrations to skip", SkipMigrations, "give only the id that the pipeline's status names");
    }

    private static void CheckList(string subject, IReadOnlyList<string> names, string remedy)
    {
        if (names.Count > MaxListItems)
            throw new ConnectorException(
                $"the list of {subject} has {names.Count} names, and the limit is {MaxListItems}", remedy);
        if (names.Any(name => name is { Length: > MaxItemLength }))
            throw new ConnectorException($"a name in the list of {subject} has more than {MaxItemLength} characters",
                "give each name as an item of its own");
    }
}

/// <summary>What a request does, or would do. Passwords are masked.</summary>
/// <param name="Name">The pipeline's name.</param>
/// <param name="Exists">Whether the pipeline was there already, so that nothing is checked or changed.</param>
public sealed record PipelinePlan(string Name, bool Exists)
{
    public IReadOnlyList<PipelineFinding> Findings { get; init; } = [];

    public IReadOnlyList<string> Tables { get; init; } = [];

    /// <summary>The target's DDL before the initial copy.</summary>
    public IReadOnlyList<string> Before { get; init; } = [];

    /// <summary>The target's DDL after it.</summary>
    public IReadOnlyList<string> After { get; init; } = [];

    /// <summary>The properties of the source and of the sink.</summary>
    public IReadOnlyList<Dictionary<string, string>> Connectors { get; init; } = [];

    /// <summary>The source connector, if it exists already and is shared.</summary>
    public string? SharedCapture { get; init; }
}

/// <summary>A <see cref="Finding"/> as the API shows it. An error keeps the pipeline from being created.</summary>
public sealed record PipelineFinding(string Name, bool IsError, string Problem, string Fix);

/// <summary>The result of a comparison or a cutover.</summary>
/// <param name="IsEqual">Whether the target equals the source; for a cutover, whether it is safe to switch.</param>
/// <param name="Report">Lines for the user.</param>
public sealed record PipelineVerdict(bool IsEqual, IReadOnlyList<string> Report);
