using Millrace.Connect.Mongo.Cutover;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Mongo;

/// <summary>The steps of a MongoDB target. It has none unless its source is a database of MongoDB too.</summary>
internal sealed class MongoCutover : ICutoverSession
{
    private MongoServer? _source;
    private MongoConnection? _target;
    private bool _leavesViews;

    public IReadOnlyList<ICutoverStep> Steps { get; private set; } = [];

    public static async Task<ICutoverSession> OpenAsync(
        ISink sink, MongoSettings settings, CutoverContext context, CancellationToken cancellation)
    {
        var session = new MongoCutover { _leavesViews = !context.Defaults.CutoverRequiresEqualObjects };
        var capture = context.Target.Capture;
        if (settings.Events != MongoEvents.Debezium || CaptureScope.Of(capture).Database is not { } database)
            return session;
        try
        {
            session._source = await MongoServer.OpenAsync(capture, cancellation);
            session._target = await MongoConnection.OpenAsync(settings, cancellation, buildsIndexes: true);
            var databases = new DatabasePair(session._source.Client.GetDatabase(database), session._target.Database,
                context, new PipelineDocuments(sink, settings, context.Target).CollectionOf);
            session.Steps = [new DefinitionStep(databases), new TimeSeriesStep(databases)];
            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    public bool IsLeftToUser(ICutoverStep step, Difference difference) =>
        _leavesViews && difference.Kind == ListedCollection.View;

    public ValueTask DisposeAsync()
    {
        _source?.Dispose();
        _target?.Dispose();
        return default;
    }
}
