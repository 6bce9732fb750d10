using Millrace.Pipelines.Core;

namespace Millrace.Pipelines.Explaining;

/// <summary>What a file of SQL would cost the readers of a pipeline's capture.</summary>
/// <param name="IsCheap">Whether each statement is known to need neither a copy of old rows nor a stop.</param>
/// <param name="Notes">What the explanation does not cover.</param>
public sealed record Explanation(bool IsCheap, IReadOnlyList<StatementCost> Costs, IReadOnlyList<string> Notes)
{
    /// <summary>The most characters of a script. Even fully escaped, they fit the body of a request.</summary>
    public const int MaxScriptLength = 128 << 10;
}

/// <param name="Line">The line on which the statement begins.</param>
/// <param name="Table">Null if the statement has none, or it is not known.</param>
/// <param name="Reader">target, topics, or sql:NAME for a source in SQL.</param>
/// <param name="Step">nothing, stream, create, alter, fill, copy, stop or unknown.</param>
public sealed record StatementCost(int Line, string? Table, string Reader, string Step, string Reason)
{
    /// <summary>For a copy, the code that the pipeline's status then shows.</summary>
    public string? ReasonCode { get; init; }
}

/// <summary>What one reader does about one statement.</summary>
internal sealed record Cost(string Step, string Reason)
{
    public static Cost Nothing { get; } = new("nothing", "its rows and columns stay as they are");

    public static Cost Stream { get; } = new("stream", "the changed rows arrive through the log");

    public static Cost Create { get; } = new("create", "the table is new, so at most its new rows are read");

    public static Cost Alter { get; } = new("alter", "follows in place, and reads no row of the source");

    public static Cost Fill { get; } = new("fill", "fills its old rows itself, and reads no row of the source");

    public string? ReasonCode { get; private init; }

    public bool IsCopy => Step == "copy";

    public bool IsCheap => Step is not ("copy" or "stop" or "unknown");

    public static Cost Copy(CopyReason reason) =>
        new("copy", $"reads the whole table, because {reason.Clause}") { ReasonCode = reason.Code };

    public static Cost Stop(string reason) => new("stop", reason);

    public static Cost Unknown(string reason) => new("unknown", $"cannot tell: {reason}");
}
