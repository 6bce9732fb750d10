using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Rules.Keyless;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Rules;

/// <summary>What the rules before an analytic target share in one session.</summary>
/// <param name="store">The target beneath all rules.</param>
internal sealed class StoreSession(ITarget store, ISink sink, ICopySource source, TargetContext context)
{
    private readonly TableRecords _records = new(sink, context.Config);
    private IRowFinder? _finder;

    public TargetContext Context => context;

    public ICopySource Source => source;

    public PipelineDefinition Definition { get; } = PipelineDefinition.Of(context.Config.Given, context.Capture.Given);

    public required TableRules Rules { get; init; }

    /// <summary>The casts come first, so that the other rules see the values that the target has.</summary>
    public ITarget Around(ITarget target, TargetLimits limits) =>
        WithCasts(limits.FindsRows ? WithCascades(WithRowIds(target)) : target);

    public string TopicOf(JournalTable table) => _records.RoutedTopicOf(table);

    /// <summary>Finds rows among all that the target has been given.</summary>
    public async IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> FindAsync(
        IEnumerable<SinkRecord> lookups, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var chunk in lookups.Chunk(RowComparison.ChunkSize))
        {
            await store.PublishAsync(cancellation);
            _finder ??= (IRowFinder?)await sink.OpenReaderAsync(context.Config, cancellation)
                ?? throw new InvalidOperationException("The target cannot find rows.");
            await foreach (var row in _finder.FindRowsAsync(chunk, cancellation))
                yield return row;
        }
    }

    public ValueTask CloseAsync() => Interlocked.Exchange(ref _finder, null)?.DisposeAsync() ?? default;

    private CastTarget WithCasts(ITarget target) => new(target, this);

    private CascadeTarget WithCascades(ITarget target) => new(target, this);

    private RowIdTarget WithRowIds(ITarget target) => new(target, this);
}
