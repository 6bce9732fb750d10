using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Selftests;

/// <summary>
/// Calls a target in the order in which a pipeline does. Each commit has a new state, so that a target that buffers
/// shows its rows at once. Owned by one task.
/// </summary>
internal sealed class SampleRun(ScratchPlace place)
{
    private const int MaxRetries = 3;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    private readonly Guid _journal = Guid.NewGuid();
    private readonly HashSet<JournalTable> _followed = [];
    private ITarget? _target;
    private long _offset;

    public ITarget Target => _target ?? throw new InvalidOperationException("No session is open.");

    /// <summary>That of the last commit; null before the first.</summary>
    public Checkpoint? Committed { get; private set; }

    /// <summary>A table whose first column is its key, unless it has none.</summary>
    /// <param name="columns">Each as its name, a space and its type.</param>
    public SampleTable NewTable(string name, IEnumerable<string> columns, bool hasKey = true)
    {
        List<ColumnDefinition> all = [.. columns.Select(text => text.Split(' ', 2))
            .Select((parts, i) => new ColumnDefinition(i + 1, parts[0], parts[1]) { NotNull = i == 0 })];
        var definition = new TableDefinition(place.Name, name, all, hasKey ? [all[0].Name] : []) { Id = name };
        return new SampleTable(place.Source, place.Context.Capture, definition.Remembered());
    }

    /// <summary>Gives the caller the session, which stays open.</summary>
    public ITarget? Detach() => Interlocked.Exchange(ref _target, null);

    public ValueTask CloseAsync() => Detach()?.DisposeAsync() ?? default;

    /// <summary>Ends the session as a crash does, and returns the checkpoint that the next session finds.</summary>
    public async Task<Checkpoint?> ReopenAsync(CancellationToken cancellation)
    {
        await CloseAsync();
        _target = await place.OpenAsync(cancellation);
        return await Target.ClaimAsync(cancellation);
    }

    /// <summary>Opens a new session, which must find all that was committed.</summary>
    public async Task RestartAsync(CancellationToken cancellation)
    {
        var found = await ReopenAsync(cancellation);
        SelftestException.Require(found == Committed, $"a new session finds the position {Shown(found)}, "
            + $"and not {Shown(Committed)}");
        var lost = await Target.LostAsync([.. _followed], cancellation);
        SelftestException.Require(lost.Count == 0, $"a new session takes {string.Join(", ", lost)} for lost");

        static string Shown(Checkpoint? checkpoint) => checkpoint is null ? "none" : $"{checkpoint.Position.Offset}";
    }

    /// <summary>Leaves the tables so far as they are, after a failure or a refusal.</summary>
    public async Task AbandonAsync(CancellationToken cancellation)
    {
        _followed.Clear();
        Committed = await ReopenAsync(cancellation);
    }

    /// <summary>Appends changes to the imaginary journal.</summary>
    public async Task<List<ChangeEntry>> AppendAsync(
        SampleTable table, IEnumerable<RowChange> changes, CancellationToken cancellation) =>
        (await table.EventsOfAsync(changes, cancellation))
            .ConvertAll(entry => entry with { Record = entry.Record with { Offset = ++_offset } });

    /// <summary>Commits one transaction, and repeats it after a transient failure. Returns its checkpoint.</summary>
    public async Task<Checkpoint> CommitAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        var next = NextCheckpoint();
        await RetryAsync(
            () => Committed == next ? Task.CompletedTask : CommitAsync(changes, next, cancellation), cancellation);
        return next;
    }

    /// <summary>Commits changes. Returns whether the target has had the table copied instead.</summary>
    public async Task<bool> ApplyAsync(SampleTable table, List<ChangeEntry> changes, CancellationToken cancellation)
    {
        List<Migration> migrations =
            [.. changes.Select(change => change.Migration).OfType<Migration>().Where(it => !it.IsDeparture)];
        try
        {
            var needsRows = migrations.Exists(it => it.After is not null && Target.CopyReasonAfter(it) is not null);
            await CommitAsync(changes, cancellation);
            if (!needsRows)
                return false;
            migrations.Clear();
        }
        catch (TableRefusedException refused) when (refused.IsOfMigration || refused.IsExpected)
        {
            await ResumeAsync(cancellation);
        }
        await CopyAsync(table, cancellation, migrations);
        return true;
    }

    /// <inheritdoc cref="ApplyAsync"/>
    /// <param name="after">Null drops the table.</param>
    public async Task<bool> MigrateAsync(SampleTable table, TableDefinition? after, CancellationToken cancellation)
    {
        var migration = table.MigrationTo(after);
        var changes = migration.RenamesTable ? await EventAsync(migration with { IsDeparture = true }) : [];
        _followed.Remove(table.Names);
        table.Apply(migration);
        await place.AdmitAsync(table, cancellation);
        if (after is not null)
            _followed.Add(table.Names);
        return await ApplyAsync(table, [.. changes, .. await EventAsync(migration)], cancellation);

        Task<List<ChangeEntry>> EventAsync(Migration it) =>
            AppendAsync(table, [new RowChange { Operation = Operation.Migration, Migration = it }], cancellation);
    }

    /// <param name="staged">Runs before the switch.</param>
    public async Task CopyAsync(SampleTable table, CancellationToken cancellation,
        IReadOnlyList<Migration>? missed = null, Func<Task>? staged = null)
    {
        await place.AdmitAsync(table, cancellation);
        await using var view = new SampleView(table, place.Source.Position);
        var isFirst = _followed.Add(table.Names);
        var order = new CopyOrder(view, [table.Described], view)
        {
            Incomplete = new HashSet<string>(isFirst ? [table.Names.FullName] : []),
            Current = _followed.Select(names => names.FullName).ToHashSet(),
            Missed = missed ?? [],
        };
        await RetryAsync(async () =>
        {
            await CommitAsync([], NextCheckpoint(), cancellation);
            await using var copy = await Target.BeginCopyAsync(order, cancellation);
            await CommitAsync([], NextCheckpoint(), cancellation);
            await copy.StageAsync(cancellation);
            await (staged?.Invoke() ?? Task.CompletedTask);
            await copy.SwitchAsync(cancellation);
            await CommitAsync([], NextCheckpoint(), cancellation);
            await copy.FinishAsync(cancellation);
            await CommitAsync([], NextCheckpoint(), cancellation);
        }, cancellation);
    }

    private Checkpoint NextCheckpoint() => new(
        new JournalPosition(_journal, ++_offset, place.Source.Position.ToJson().ToJsonString()),
        $$"""{"revision":{{_offset}}}""");

    private async Task CommitAsync(IReadOnlyList<ChangeEntry> changes, Checkpoint next, CancellationToken cancellation)
    {
        await Target.CommitAsync(changes, next.Position, next.State, cancellation);
        Committed = next;
        SelftestException.Require(Target.Durable == next.Position, "a commit has returned before it was durable");
    }

    /// <summary>A commit that has failed may have taken effect, but no earlier one may be gone.</summary>
    private async Task ResumeAsync(CancellationToken cancellation)
    {
        var found = await ReopenAsync(cancellation);
        SelftestException.Require(Committed is null || found?.Position.Offset >= Committed.Position.Offset,
            "the target has lost its position, so a pipeline would copy all tables again");
        Committed = found;
    }

    private async Task RetryAsync(Func<Task> attempt, CancellationToken cancellation)
    {
        for (var retries = 0; ; retries++)
        {
            try
            {
                if (retries > 0)
                    await ResumeAsync(cancellation);
                await attempt();
                return;
            }
            catch (Exception e) when (retries < MaxRetries && SinkTask.IsTransient(place.Sink, e))
            {
                place.Warnings.Enqueue($"retried after: {e.Message}");
                await Task.Delay((e as SinkUnavailableException)?.RetryAfter ?? RetryDelay, cancellation);
            }
        }
    }
}
