using Millrace.Connect;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines;

/// <summary>A request about a pipeline that cannot be carried out in its present state.</summary>
public sealed class PipelineException(ConnectorRefusal refusal) : Exception(refusal.Message)
{
    /// <summary>The <see cref="ConnectorException.Code"/> of a database that is away, or refuses the login.</summary>
    public const string UnusableSource = "source_unusable", UnusableTarget = "target_unusable";

    internal PipelineException(RefusalKind kind, string problem, Remedy remedy)
        : this(new ConnectorRefusal(kind, $"{problem}\n  Fix: {remedy}")) => Commands = remedy.Commands;

    /// <summary>The commands in its message.</summary>
    public IReadOnlyList<RemedyCommand> Commands { get; } = [];

    public ConnectorRefusal Refusal => refusal;

    internal static void ThrowIf(ConnectorRefusal? refusal)
    {
        if (refusal is not null)
            throw new PipelineException(refusal);
    }
}
