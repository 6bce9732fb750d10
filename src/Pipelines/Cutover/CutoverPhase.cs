using Millrace.Connect.Copying;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Cutover;

/// <summary>A target's steps with one view of the source. A target that holds only rows has none.</summary>
internal sealed class CutoverPhase : IAsyncDisposable
{
    private const int MaxViews = 10;
    private static readonly TimeSpan ViewInterval = TimeSpan.FromMilliseconds(500);

    private ISourceSnapshot? _view;
    private ICutoverSession? _session;
    private IReadOnlyList<Difference>? _leftAtTurn;

    public IReadOnlyList<ViewTable> Tables => _view?.Tables ?? [];

    private IEnumerable<ICutoverStep> Steps => _session?.Steps ?? [];

    /// <param name="isTurn">Whether the pipeline is the way back of the report's cutover, and is about to begin.
    /// </param>
    public static async Task<CutoverPhase> OpenAsync(
        OpenPipeline pipeline, CutoverReport report, CancellationToken cancellation, bool isTurn = false)
    {
        var phase = new CutoverPhase { _leftAtTurn = isTurn ? report.Left : null };
        try
        {
            await phase.ConnectAsync(pipeline, report, cancellation);
            return phase;
        }
        catch
        {
            await phase.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Opens a phase, and waits for the target to catch up with its view. During a copy it waits without a view,
    /// because under a limit the copy may need that connection.
    /// </summary>
    public static async Task<CutoverPhase> OpenAndWaitAsync(OpenPipeline pipeline, CutoverReport report,
        Func<CancellationToken, Task> catchUp, CancellationToken cancellation)
    {
        while (true)
        {
            var phase = await OpenAsync(pipeline, report, cancellation);
            var catchingUp = catchUp(cancellation);
            var isCurrent = false;
            try
            {
                isCurrent = await pipeline.EndsWithoutCopyAsync(catchingUp);
            }
            finally
            {
                if (!isCurrent)
                    await phase.DisposeAsync();
            }
            if (isCurrent)
                return phase;
            await catchingUp;
        }
    }

    public async Task<List<Difference>> DifferencesAsync(CancellationToken cancellation)
    {
        var found = new List<Difference>();
        foreach (var step in Steps)
        {
            // Two steps may see one object, but one step may also have several differences under one name.
            var earlier = found.Select(KeyOf).ToHashSet();
            var own = await step.DifferencesAsync(cancellation);
            found.AddRange(own.Where(difference => !earlier.Contains(KeyOf(difference))).Select(
                it => it with { IsTolerated = _session?.IsLeftToUser(step, it) == true }));
        }
        return found;

        static Difference KeyOf(Difference difference) =>
            difference with { Detail = "", Statement = null, IsTolerated = false };
    }

    public async Task RunAsync(Func<ICutoverStep, Task> call)
    {
        foreach (var step in Steps)
            await call(step);
    }

    public async Task DeactivateAsync(CancellationToken cancellation)
    {
        foreach (var step in Steps.Reverse())
            await step.DeactivateAsync(cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await using (_view)
            await (_session?.DisposeAsync() ?? default);
    }

    private static async Task<Dictionary<string, string>> FormerIdentitiesAsync(
        OpenPipeline pipeline, CancellationToken cancellation) =>
        await pipeline.Journal.EndAsync(cancellation) is { } end
        && await pipeline.Journal.StateAtAsync(end, cancellation) is { } state
            ? pipeline.Connectors.Plugins.SourceOf(pipeline.Context.Capture).FormerIdentitiesIn(state) : [];

    private async Task ConnectAsync(OpenPipeline pipeline, CutoverReport report, CancellationToken cancellation)
    {
        var captured = (await pipeline.Journal.EndAsync(cancellation))?.Source;
        if (pipeline.Sink is not ICutoverTarget target)
        {
            _view = await pipeline.Source.OpenViewAsync(readers: 0, captured, cancellation);
            return;
        }

        // A capture may find a migration only at its next check. The steps would make that migration before it.
        for (var views = 1; ; views++, await Task.Delay(ViewInterval, cancellation))
        {
            _view = await pipeline.Source.OpenViewAsync(readers: 1, captured, cancellation);
            if (views == MaxViews || await pipeline.Journal.EndAsync(cancellation) is not { } end
                || await _view.AgreesAsync(await pipeline.Journal.StateAtAsync(end, cancellation), null, cancellation))
                break;
            await _view.DisposeAsync();
            _view = null;
        }
        var reporting = pipeline.Context with
        {
            Altered = report.AddStatement,
            Found = report.AddWarning,
            IsActive = await pipeline.MayBeInUseAsync(cancellation),
        };
        var tables = await _view.DescribeAsync(_view.Tables, cancellation);
        var context = new CutoverContext(reporting, _view, tables)
        {
            Report = line => report.Add(line),
            Accepted = report.Accepted,
            LeftAtTurn = _leftAtTurn,
            FormerIdentities = await FormerIdentitiesAsync(pipeline, cancellation),
        };
        _session = await target.OpenCutoverAsync(context, cancellation);
    }
}
