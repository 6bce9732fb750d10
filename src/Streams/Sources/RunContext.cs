using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;

namespace Millrace.Streams.Sources;

/// <summary>What the parts of one <see cref="SourceRun"/> share.</summary>
/// <param name="Wake">Has the run compare its views with the catalog. Any thread may call it.</param>
/// <param name="Cancellation">Ends with the run.</param>
internal sealed record RunContext(
    SourceServices Services, CatalogEntry Source, Action Wake, CancellationToken Cancellation)
{
    public required SourceStore Store { get; init; }

    public required EpochProducer Producer { get; init; }

    public required TopicGuard Guard { get; init; }

    public required ViewFailures Failures { get; init; }
}
