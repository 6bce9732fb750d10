using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Web.Tracing;

namespace Millrace.Web.Erasing;

/// <summary>Finds the places that have some rows, and changes nothing. Single use.</summary>
/// <param name="context">Acts as the server, so that no reader is hidden.</param>
internal sealed class ErasurePlanner(TraceContext context, ErasureRequest request, CancellationToken cancellation)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200), ReadersTimeout = TimeSpan.FromSeconds(30);
    private static readonly string[] OwnPrefixes = ["_", "millrace-sql-", "millrace-connect", "connect-"];

    private readonly ErasurePlan _plan = new();

    public async Task<ErasurePlan> PlanAsync()
    {
        var name = request.Table;
        var all = await new RowTracer(context, cancellation).TablesAsync();
        var named = all.Where(it => it.IsNamed(name)).DistinctBy(it => (it.Capture, it.Name)).ToList();
        if (named.Count > 1)
        {
            throw ErasurePlan.Refusal(RefusalKind.Invalid, $"Several tables are named {name}. Erase each by its "
                + $"topic: {string.Join(", ", named.Select(it => it.Topic))}");
        }
        if (named is [var root])
        {
            await PlanTableAsync(root, all.FindAll(it => it.Capture == root.Capture));
            var namesakes = all.Where(it => it.Name == root.Name && it.Capture != root.Capture);
            foreach (var other in namesakes.DistinctBy(it => it.Capture))
                _plan.Leave("capture", other.Capture, $"it has a table of that name too; erase {other.Topic} as well");
        }
        else
        {
            await PlanTopicAsync(name);
        }
        await NameUnsearchedAsync();
        _plan.Leave("other", "readers", "what consumers, sinks, mirrors, webhooks and models have read or queued");
        _plan.Leave("other", "queries", "the temporary files of running queries and of models' open requests");
        _plan.Leave("other", "databases", "their logs, dead rows, old parts, snapshots, views and backups; rows that "
            + "refer without a foreign key");
        _plan.Leave("other", "messages", "error messages that quote a row, in the server's log and in statuses");
        _plan.Leave("other", "storage", "deleted and copied topics, folders named discarded, a bucket's old versions, "
            + "copies of disks, and removed or stopped nodes without a replica");
        return _plan;
    }

    private async Task PlanTopicAsync(string name)
    {
        List<Reader> views = context.Sql.IsStarted ? new SqlReaders(context).Of(new TraceScope("", [])) : [];
        if (Array.Exists(OwnPrefixes, prefix => name.StartsWith(prefix, StringComparison.Ordinal)) || IsOfView(name))
            throw ErasurePlan.Refusal(RefusalKind.Invalid, $"The server writes topic {name}. Erase the rows' origin");
        var topic = await TopicErasure.OpenAsync(context.Client, name, cancellation)
            ?? throw ErasurePlan.Refusal(RefusalKind.NotFound, $"There is no captured table and no topic {name}");
        var table = new ErasedTable(names: null, [], [topic]);
        table.Give(request.Keys);
        await table.SearchAsync(context.Client, cancellation);
        var derived = new HashSet<string> { name };
        while (views.Find(it => it.Inputs?.Any(derived.Contains) == true) is { } view)
        {
            views.Remove(view);
            derived.Add(view.Output ?? name);
            _plan.Leave(view.Kind, view.Name, ViewErasure.KeepsPastRows);
        }
        await new LetterErasure(context, _plan, cancellation).PlanAsync([table], derived);
        table.AddTo(_plan);
    }

    private bool IsOfView(string topic) => context.Sql.IsStarted && context.Sql.Engine.Catalog.Current is var catalog
        && catalog.Entries.Values.Any(it => it.IsContinuous
            && catalog.RelationOf(it) is { Insertion: null } view && view.OutputTopic == topic);

    private async Task PlanTableAsync(TracedTable root, List<TracedTable> captured)
    {
        var capture = await context.Connectors.ConfigAsync(root.Capture, cancellation);
        var journal = JournalProperties.HasJournal(capture.Given)
            ? await JournalErasure.PlanAsync(context, capture, cancellation) : null;
        var goal = journal?.Goal;

        // All tables count, because a row can refer to the person without a foreign key that is followed.
        var scope = new TraceScope(root.Capture, captured);
        var readers = await AwaitReadersAsync(scope, goal);
        var tables = await new RelatedTables(context, captured, _plan, cancellation).FindAsync(root);
        if (readers.Find(it => it is { Kind: ReaderState.Topic, State: not ReaderState.Done }
            && tables.Exists(table => table.Has(it.Name))) is { } late)
            throw ErasurePlan.Refusal(RefusalKind.Conflict, $"Topic {late.Name} may lack the deletes: {late.Reason}");
        tables[0].Give(request.Keys);
        while (tables.Find(it => it.NeedsSearch) is { } next)
            await next.SearchAsync(context.Client, cancellation);

        foreach (var reader in readers.Where(it => it.Kind is ReaderState.Target or ReaderState.Sink))
        {
            var progress = reader.State == ReaderState.Done ? "it has read the deletes" : reader.Reason;
            _plan.Leave(reader.Kind, reader.Name, $"its own rows are not checked; {progress}");
            if (reader.Kind == ReaderState.Target)
                await new TargetErasure(context, root.Capture, reader, _plan, cancellation).PlanAsync(tables);
        }
        var derived = await new ViewErasure(context, _plan, cancellation)
            .PlanAsync(readers.FindAll(it => it.Kind is ReaderState.Source or ReaderState.View), scope, goal);
        await new LetterErasure(context, _plan, cancellation).PlanAsync(tables, derived);
        foreach (var table in tables)
            table.AddTo(_plan);
        if (journal is not null)
            _plan.Steps.Add(journal);
        if (_plan.Steps.Exists(it => it is VersionStep))
            _plan.Leave("keys", ErasureStore.Topic, "the stored plan, until it has ended", ErasedPlace.Due);
    }

    private async Task NameUnsearchedAsync()
    {
        var topics = await context.Client.Cluster.Topics.ListAsync(cancellation);
        foreach (var name in topics.Select(it => it.Name).Except(_plan.Steps.Select(it => it.Place.Name)))
        {
            if (RemovedRows.AreIn(name))
                _plan.Leave("saved rows", name, "it is of another connector or of a restore, and is not searched");
            else if (name.EndsWith(NoteTopic.Failing, StringComparison.Ordinal)
                || name.EndsWith(NoteTopic.Sent, StringComparison.Ordinal))
                _plan.Leave("webhook", name, "its notes can have rows' keys and the receiver's errors");
        }
    }

    private async Task<List<ReaderState>> AwaitReadersAsync(TraceScope scope, JournalPosition? goal)
    {
        var goals = new TopicGoals(context.Client);
        for (var until = DateTimeOffset.UtcNow + ReadersTimeout; ; await Task.Delay(Poll, cancellation))
        {
            var survey = new ReaderSurvey(context, scope, goal, goals, cancellation);
            var readers = await survey.RunAsync(ReaderChoice.Default);
            if (DateTimeOffset.UtcNow > until || !readers.Exists(it => it.State == ReaderState.Waiting))
                return readers;
        }
    }
}
