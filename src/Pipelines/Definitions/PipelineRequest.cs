namespace Millrace.Pipelines.Definitions;

/// <summary>
/// Creates or changes a pipeline. In a change, <see cref="PipelineOptions.Tables"/> replaces its list and the other
/// lists add to theirs, so that leaving an option out never publishes what was hidden.
/// </summary>
/// <param name="Source">A URL; null keeps that of a pipeline that exists.</param>
/// <param name="Target">Another.</param>
public sealed record PipelineRequest(string? Source = null, string? Target = null) : PipelineOptions
{
    /// <summary>Null for the name of the source's database.</summary>
    public string? Name { get; init; }

    public string? SourcePassword { get; init; }

    public string? TargetPassword { get; init; }

    /// <summary>The file that has <see cref="SourcePassword"/>. If the server may read it, it does at each login.
    /// </summary>
    public string? SourcePasswordFile { get; init; }

    /// <summary>The same for the target.</summary>
    public string? TargetPasswordFile { get; init; }

    /// <summary>The names to take out of <see cref="PipelineOptions.Exclude"/>.</summary>
    public IReadOnlyList<string> Include { get; init; } = [];

    /// <summary>The names to take out of <see cref="PipelineOptions.Mask"/>.</summary>
    public IReadOnlyList<string> Unmask { get; init; } = [];

    /// <summary>The names to take out of <see cref="PipelineOptions.ExcludeColumns"/>.</summary>
    public IReadOnlyList<string> IncludeColumns { get; init; } = [];

    /// <summary>Row filters, as TABLE:CONDITION. An empty condition removes a table's filter.</summary>
    public IReadOnlyList<string> Where { get; init; } = [];

    /// <summary>Names in the target, as TABLE=NAME. An empty name restores the usual one.</summary>
    public IReadOnlyList<string> Rename { get; init; } = [];

    /// <summary>As OLD=NEW: the tables that the source has renamed, and that keep their filter and name.</summary>
    public IReadOnlyList<string> MoveRules { get; init; } = [];

    /// <summary>Accepts a source that is another database, whose rows then replace the target's.</summary>
    public bool? OverwriteTarget { get; init; }

    public override void Check()
    {
        base.Check();
        new RuleOptions(this).Check();
        CheckList("tables to include", Include);
        CheckList("masks to remove", Unmask);
        CheckList("columns to include", IncludeColumns);
    }
}
