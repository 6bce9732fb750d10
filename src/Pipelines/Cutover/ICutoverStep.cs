namespace Millrace.Pipelines.Cutover;

/// <summary>
/// One subject that a target needs in order to take its source's place. A cutover calls the methods in the order
/// below, each for all steps before the next, and asks for the differences in between. Rules:
/// 1. Each call can be repeated, also after a crash within it, and on a target that is already active or passive.
/// 2. A step keeps nothing in memory between calls, because each phase has new steps with a later view.
/// 3. No call leaves a transaction open.
/// 4. What the target refuses is reported to the context's Found, and stays a difference. An exception ends the
///    cutover, and the user cannot accept it.
/// </summary>
internal interface ICutoverStep
{
    /// <summary>Changes nothing. It also runs in the pause, so its cost must not grow with the followed rows.</summary>
    Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation);

    /// <summary>The long part, while the application and the pipeline still write. The target stays passive.</summary>
    Task PrepareAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>The rest, once the writers have stopped and the target has all their changes.</summary>
    Task CompleteAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Digests of the source's data that the completion copies because no log has its changes, by the names of its
    /// differences. A later phase has other digests if that data has been written.
    /// </summary>
    Task<Dictionary<string, string>> DigestUnloggedAsync(CancellationToken cancellation) =>
        Task.FromResult(new Dictionary<string, string>());

    /// <summary>
    /// Turns on what would act a second time on copied rows. It runs only if all else is fine, and some step has
    /// listed a difference for it.
    /// </summary>
    Task ActivateAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>The long part of an activation, after the verdict, while the application writes the target.</summary>
    Task FinishAsync(CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Turns the effects off, in the reverse order of the steps, before a pipeline writes an activated target. It also
    /// runs on the old database of a reverse pipeline, whose objects no pipeline has made. It throws if it cannot.
    /// </summary>
    Task DeactivateAsync(CancellationToken cancellation) => Task.CompletedTask;
}
