using System.Diagnostics;

namespace Millrace.Pipelines.Cutover;

/// <summary>
/// Notices writes of the source that no journal has. It compares the data that a completion has copied with a later
/// view. Owned by one cutover.
/// </summary>
internal sealed class UnloggedWrites(OpenPipeline pipeline, CutoverReport report)
{
    private readonly Stopwatch _sinceCopy = new();
    private Dictionary<string, string> _copied = [];

    /// <summary>The names of what the last check has found written.</summary>
    public IReadOnlyList<string> Written { get; private set; } = [];

    /// <summary>Remembers the data of the phase that completes the target.</summary>
    public async Task NoteAsync(CutoverPhase phase, CancellationToken cancellation)
    {
        _sinceCopy.Restart();
        _copied = await DigestAsync(phase, cancellation);
    }

    /// <summary>Returns whether that data is still the same, after the silence that the journal must have too.
    /// </summary>
    public async Task<bool> ConfirmAsync(CancellationToken cancellation)
    {
        if (_copied.Count == 0)
            return true;
        if (SourceWrites.MinQuietMs - _sinceCopy.ElapsedMilliseconds is > 0 and var restMs)
            await Task.Delay(TimeSpan.FromMilliseconds(restMs), cancellation);
        await using var phase = await CutoverPhase.OpenAsync(pipeline, report, cancellation);
        var now = await DigestAsync(phase, cancellation);
        Written = [.. _copied.Except(now).Concat(now.Except(_copied)).Select(it => it.Key).Distinct()];
        return Written.Count == 0;
    }

    private async Task<Dictionary<string, string>> DigestAsync(CutoverPhase phase, CancellationToken cancellation)
    {
        var digests = new List<KeyValuePair<string, string>>();
        await phase.RunAsync(async step => digests.AddRange(await step.DigestUnloggedAsync(cancellation)));
        return digests.Where(it => !report.Accepts(it.Key)).ToDictionary();
    }
}
