using Millrace.Base.Config;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Cutover;

/// <summary>A sink whose target holds a whole database, and so needs more than rows to replace its source.</summary>
internal interface ICutoverTarget
{
    /// <summary>Connects. The session is not the pipeline's, and does not fence it.</summary>
    Task<ICutoverSession> OpenCutoverAsync(CutoverContext context, CancellationToken cancellation);

    /// <summary>Converts the first rows of each table without writing them, and names the values that fail.</summary>
    Task<List<Finding>> TryRowsAsync(TargetContext context, ICopySource source, CancellationToken cancellation) =>
        Task.FromResult(new List<Finding>());

    /// <summary>Returns null if the product cannot show who writes its tables.</summary>
    ITargetWatch? NewWatch(TargetContext context, IReadOnlyList<JournalTable> tables) => null;
}

/// <summary>The steps of one phase, and their connection. Calls are not concurrent.</summary>
internal interface ICutoverSession : IAsyncDisposable
{
    IReadOnlyList<ICutoverStep> Steps { get; }

    /// <summary>
    /// Whether a step's difference is only a warning under the defaults of an earlier release. Rows, tables, row
    /// security and settings never are.
    /// </summary>
    bool IsLeftToUser(ICutoverStep step, Difference difference);
}

/// <summary>What one phase of a cutover works with.</summary>
/// <param name="Target">What its Altered and Found receive goes into the cutover's report.</param>
/// <param name="View">The source at the beginning of the phase, with one reader.</param>
/// <param name="Tables">All tables of the view.</param>
internal sealed record CutoverContext(TargetContext Target, ISourceSnapshot View, IReadOnlyList<DescribedTable> Tables)
{
    public Compatibility Defaults => Target.Config.Compatibility;

    /// <summary>Receives a line for the report, such as "sequences advanced: 3".</summary>
    public Action<string> Report { get; init; } = _ => { };

    /// <summary>The names of the differences that the user has accepted.</summary>
    public IReadOnlyList<string> Accepted { get; init; } = [];

    /// <summary>The application's replica identities, by the ids of the parts that the capture has set instead.
    /// </summary>
    public IReadOnlyDictionary<string, string> FormerIdentities { get; init; } = new Dictionary<string, string>();

    /// <summary>While an old database becomes a target: the differences that its cutover has left. Else null.</summary>
    public IReadOnlyList<Difference>? LeftAtTurn { get; init; }

    /// <summary>
    /// Whether the target is an old database whose object of this name was just found equal in the new one. A name
    /// may begin with its database, which differs between the directions.
    /// </summary>
    public bool IsOriginal(string name) =>
        LeftAtTurn?.All(it => !HaveSameEnd(it.Name, name)) == true;

    private static bool HaveSameEnd(string one, string other) => one.Split('.', 2)[^1] == other.Split('.', 2)[^1];
}
