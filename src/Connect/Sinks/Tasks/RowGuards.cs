using Millrace.Client.Routing;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>What a task knows about its keys and tables. It lasts longer than a session.</summary>
internal sealed class RowGuards(ISink sink, SinkContext context, RequestRouter router, RestoreNotes notes)
{
    private readonly ChangedFields? _fields =
        sink.IsKeyed(context.Config) && !sink.FollowsMigrations(context.Config) ? new(sink, context, router) : null;

    public SharedTargets Targets { get; } = new(sink, context, router);

    public RestoreWatch Restores { get; } = new(sink, context, router, notes);

    public ResyncWatch Resyncs { get; } = new(sink, context, router);

    /// <inheritdoc cref="RestoreNotes.Config"/>
    public SinkContext Context => context;

    /// <summary>Null if the target keeps every record, so that their order does not matter.</summary>
    public GrownTopics? Grown { get; } =
        sink.IsKeyed(context.Config) ? new(context, router, sink.UsesVersions(context.Config)) : null;

    /// <summary>Checks a batch before it is written.</summary>
    public async Task CheckAsync(
        ISinkTask task, IReadOnlyList<SubscribedTopic> topics, SinkBatch batch, CancellationToken cancellation)
    {
        await Targets.CheckAsync(task, topics, batch, cancellation);
        if (!batch.IsReplay)
            await Restores.BeforeWriteAsync(task, topics, batch, cancellation);
        if (_fields is not null && !batch.IsReplay)
            await _fields.CheckAsync(batch, cancellation);
    }
}
