using System.Text.Json.Serialization;

namespace Millrace.Web.Manifests;

/// <summary>What applying a file does, in its order. With an error, it does nothing.</summary>
/// <param name="Undeclared">The deletions that are left out, because they were not asked for.</param>
public sealed record ManifestPlan(
    IReadOnlyList<ManifestStep> Steps, IReadOnlyList<ManifestStep> Undeclared, IReadOnlyList<ManifestError> Errors);

[JsonConverter(typeof(JsonStringEnumConverter<StepAction>))]
public enum StepAction
{
    [JsonStringEnumMemberName("create")]
    Create,

    [JsonStringEnumMemberName("change")]
    Change,

    [JsonStringEnumMemberName("delete")]
    Delete,
}

public sealed record ManifestStep(StepAction Action, string Kind, string Name)
{
    public IReadOnlyList<string> Changes { get; init; } = [];

    /// <summary>The tables that are copied, for the first time or again.</summary>
    public IReadOnlyList<string> Copies { get; init; } = [];

    /// <summary>The materialized views that are computed again.</summary>
    public IReadOnlyList<string> Rebuilds { get; init; } = [];

    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Makes the change.</summary>
    internal Func<Task> Run { get; init; } = () => Task.CompletedTask;
}

/// <param name="Path">The keys and list indexes that lead to a value.</param>
/// <param name="Offset">For SQL, the number of characters before the place within that value.</param>
public sealed record FilePlace(IReadOnlyList<string> Path, int? Offset = null)
{
    public FilePlace Below(params string[] keys) => new([.. Path, .. keys]);
}

public sealed record ManifestError(FilePlace Place, string Message)
{
    /// <summary>Whether the user lacks a permission.</summary>
    public bool IsDenial { get; init; }
}

/// <summary>The result of one step. No step follows one with an error.</summary>
public sealed record StepResult(IReadOnlyList<string> Warnings, IReadOnlyList<ManifestError> Errors);
