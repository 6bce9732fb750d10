using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Targets;

/// <summary>What a target still has of one table, although the source has dropped it. It is stored.</summary>
internal sealed record KeptTable
{
    public bool IsWhole { get; init; }

    /// <summary>Whether it has rows of a dropped partition, or of an earlier table of its name.</summary>
    public bool HasRows { get; init; }

    public IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>The event of a collection's drop, which is applied if the user allows drops later.</summary>
    public SkippedTruncate? Truncate { get; init; }

    public string Describe(string table)
    {
        var columns = Columns.Select(column => $"column {column}");
        return IsWhole ? $"table {table}"
            : $"{string.Join(" and ", HasRows ? columns.Prepend("rows") : columns)} of table {table}";
    }
}

internal sealed record SkippedTruncate(JournalTable Table, byte[]? Value)
{
    /// <summary>Its place in the journal; 0 if a release before 0.7.0 has stored it.</summary>
    public long Offset { get; init; }

    /// <summary>Orders it among the changes of another journal, whose offsets begin again.</summary>
    public DateTimeOffset Time { get; init; }

    /// <summary>Whether changes of a new collection of this name were passed over, so that it needs a copy.</summary>
    public bool HasSuccessor { get; init; }

    public bool Precedes(ChangeEntry change) =>
        change.Offset > Offset || (change.Row?.Time ?? change.Record.Timestamp) > Time;
}

/// <summary>
/// Remembers what the source has dropped and the target keeps. Owned by one session.
/// 1. An entry is durable before the target's position passes its drop, and the status has a warning for each.
/// 2. Once the user allows drops, a copy of each entry's table removes the data, and then the entry.
/// 3. Outside an archive, a dropped collection's table gets nothing of a later collection of its name.
/// </summary>
internal sealed class KeptData(TargetContext context)
{
    private const string Note = "kept", FindingName = "dropped_data_kept";

    private Dictionary<string, KeptTable> _tables = [];
    private bool? _keepsCollections;

    /// <summary>The entries whose data the user now wants deleted, by their tables' full names.</summary>
    public Dictionary<string, KeptTable> Released => IsReleased ? _tables : [];

    /// <summary>Whether a truncate leaves the documents of a dropped collection in the target.</summary>
    public bool KeepsCollections => _keepsCollections ??= context.Source?.HasDocuments == true
        && context.Deletions.Decide(Removal.DroppedTable) == Verdict.Keep;

    /// <summary>The full names of the dropped collections whose successors need a copy.</summary>
    public IEnumerable<string> Succeeded =>
        _tables.Where(it => it.Value.Truncate is { HasSuccessor: true }).Select(it => it.Key);

    /// <summary>The end of a remedy that offers to delete.</summary>
    public Remedy Consent => "run " + Remedy.Command(RemedyCommand.Alter, context.Config.Name, ReleasingOptions)
        + ", which deletes all that the source has dropped so far, and follows later drops";

    private IReadOnlyList<CommandOption> ReleasingOptions =>
    [
        new("--allow-drops"),
        .. context.Deletions.Policies.Protective.Select(option => new CommandOption(option, DropPolicies.Default)),
    ];

    private bool IsReleased => Rule.Decide(Removal.KeptData) == Verdict.Delete;

    /// <summary>Between relational databases, --allow-drops is a property of the sink.</summary>
    private DeletionRule Rule => context.Source?.HasDocuments == false
        && context.Config.Given.GetValueOrDefault(PipelineSettings.RelationalDropsProperty) == "true"
            ? context.Deletions with { AllowsDrops = true }
            : context.Deletions;

    /// <summary>The end of a remedy that offers to follow a drop.</summary>
    public Remedy ConsentTo(Removal removal) =>
        context.Deletions.Policies.Command(context.Config.Name, removal, DropPolicies.Follow) is { } command
            ? "run " + command + ", which also follows later drops of this kind"
            : Consent;

    public async Task<KeptData> ReadAsync(CancellationToken cancellation)
    {
        var json = await context.Notes.ReadAsync(Note, cancellation);
        _tables = json is null ? [] : JsonSerializer.Deserialize<Dictionary<string, KeptTable>>(json) ?? [];
        Report();
        return this;
    }

    /// <summary>Null if nothing of a table must stay.</summary>
    public KeptTable? Of(string table) => _tables.TryGetValue(table, out var kept) && !IsReleased ? kept : null;

    public Task KeepAsync(string table, KeptTable more, CancellationToken cancellation)
    {
        var kept = _tables.GetValueOrDefault(table, more);
        return SetAsync(table, new KeptTable
        {
            IsWhole = kept.IsWhole || more.IsWhole,
            HasRows = kept.HasRows || more.HasRows,
            Columns = [.. kept.Columns.Union(more.Columns)],
            Truncate = more.Truncate ?? kept.Truncate,
        }, cancellation);
    }

    /// <summary>
    /// Notes the rows that a relational target keeps through a migration. A renamed table's former entry stays, so that
    /// a swap of names can be repeated after a rollback.
    /// </summary>
    public async Task KeepRowsAsync(Migration migration, CancellationToken cancellation)
    {
        if (migration is not { Before: { } before, After: { } after })
            return;
        if (migration.RenamesTable && Of(before.FullName) is { } kept)
            await KeepAsync(after.FullName, kept, cancellation);
        if (migration.RemovedRows is not null)
            await NoteDroppedPartitionAsync(after.FullName, cancellation);
    }

    /// <summary>Keeps the rows of a relational table's dropped partition, if that is the user's policy.</summary>
    public Task NoteDroppedPartitionAsync(string table, CancellationToken cancellation) =>
        context.Deletions.Policies.Partition == Verdict.Keep
            ? KeepAsync(table, new KeptTable { HasRows = true }, cancellation)
            : Task.CompletedTask;

    public async Task SetAsync(string table, KeptTable? kept, CancellationToken cancellation)
    {
        if (kept is not (null or { IsWhole: false, HasRows: false, Columns: [] }))
            _tables[table] = kept;
        else if (!_tables.Remove(table))
            return;
        await context.Notes.WriteAsync(Note, JsonSerializer.Serialize(_tables), cancellation);
        Report();
    }

    /// <summary>Forgets the released data of the tables that a copy has covered, and the successors that are gone.
    /// </summary>
    public async Task CopiedAsync(IReadOnlyList<string> tables, CancellationToken cancellation)
    {
        foreach (var table in tables.Intersect(Released.Keys).ToList())
            await SetAsync(table, null, cancellation);
        foreach (var table in tables.Intersect(Succeeded).ToList())
            await NoteSuccessorAsync(table, exists: false, cancellation);
    }

    /// <summary>Returns whether a change is left to a copy, because its collection has a dropped one's name.</summary>
    public async ValueTask<bool> PassesOverAsync(ChangeEntry change, CancellationToken cancellation)
    {
        if (change.Table is not { FullName: var name } || DropOf(name) is not { } drop || !drop.Precedes(change))
            return false;
        if (!drop.HasSuccessor)
            await NoteSuccessorAsync(name, exists: true, cancellation);
        return true;
    }

    /// <summary>Before a table's copy: lets a collection take the place of a dropped one that has left no rows.
    /// </summary>
    /// <param name="place">The table's name in the target.</param>
    /// <exception cref="TableRefusedException">It has left rows, so the user must decide.</exception>
    public async Task AdmitSuccessorAsync(
        string table, string place, Func<Task<bool>> hasRows, CancellationToken cancellation)
    {
        if (DropOf(table) is null)
            return;
        if (await hasRows())
            throw new TableRefusedException(
                table, $"the source has a new collection {table}, and the target keeps the dropped one in {place}")
            {
                Remedy = "rename that table in the target, or save and drop it. Then run "
                    + Remedy.Resume(context.Config.Name) + ". Or " + Consent,
            };
        await SetAsync(table, null, cancellation);
    }

    /// <summary>The released truncates of collections that are still gone, so that no copy empties them.</summary>
    public List<ChangeEntry> TruncatesOf(IEnumerable<string> gone, JournalPosition position) =>
    [
        .. from truncate in gone.Select(table => Released.GetValueOrDefault(table)?.Truncate).OfType<SkippedTruncate>()
           let record = new ReadRecord(0, position.Offset, DateTimeOffset.UtcNow, null, truncate.Value, [])
           select new ChangeEntry(truncate.Table, truncate.Table.Topic, record),
    ];

    /// <summary>From a source of documents, a truncate stands for a dropped or renamed collection.</summary>
    /// <exception cref="TableRefusedException">The user must decide.</exception>
    public async Task<bool> FollowsTruncateAsync(JournalTable table, ReadRecord record, CancellationToken cancellation)
    {
        var name = table.FullName;
        if (context.Source?.HasDocuments != true)
        {
            if (Of(name) is { HasRows: true } && context.Deletions.Decide(Removal.KeptData) == Verdict.Ask)
                throw Refusal(name, Removal.KeptData,
                    $"a truncate of {name} would also delete the dropped rows that the target keeps");
            await SetAsync(name, Of(name) is { } kept ? kept with { HasRows = false } : null, cancellation);
            return true;
        }
        var verdict = context.Deletions.Decide(Removal.DroppedTable);
        if (verdict == Verdict.Ask)
            throw Refusal(name, Removal.DroppedTable,
                $"the source has dropped or renamed {name}, which would empty its table in the target");
        var skipped = DropOf(name) ?? new(table, record.Value) { Offset = record.Offset, Time = record.Timestamp };
        if (verdict == Verdict.Keep)
            await KeepAsync(name, new() { HasRows = true, Truncate = skipped }, cancellation);
        else if (Of(name) is not null)
            await SetAsync(name, null, cancellation);
        return verdict == Verdict.Delete;
    }

    public void Report()
    {
        var findings = _tables.Select(it => FindingOf(it.Key, it.Value)).ToList();
        context.Withdraw(finding => finding.Name == FindingName && !findings.Contains(finding));
        findings.ForEach(context.Found);
    }

    /// <summary>Null unless the target keeps a dropped collection, and no other may join it.</summary>
    private SkippedTruncate? DropOf(string table) =>
        _tables.GetValueOrDefault(table)?.Truncate is { } drop && !IsReleased && !Rule.SkipsDeletes ? drop : null;

    private Task NoteSuccessorAsync(string table, bool exists, CancellationToken cancellation) =>
        _tables[table] is { Truncate: { } drop } kept
            ? SetAsync(table, kept with { Truncate = drop with { HasSuccessor = exists } }, cancellation)
            : Task.CompletedTask;

    private TableRefusedException Refusal(string table, Removal removal, string problem) =>
        new(table, problem) { Remedy = "save what you need of it, and " + ConsentTo(removal) };

    private Finding FindingOf(string table, KeptTable kept)
    {
        var problem = $"the target keeps {kept.Describe(table)}, which the source has dropped"
            + (DropOf(table) is not null ? ". The pipeline stops if the source uses that name again"
                : kept is { IsWhole: false, HasRows: true } ? ". No copy deletes rows of this table" : "")
            + (kept is { IsWhole: false, Columns: not [] } ? ". A row can lose such a value when it is updated" : "");
        return new(FindingName, problem, "none is needed. Otherwise " + Consent)
        {
            Severity = Severity.Hint,
            Table = table,
        };
    }
}
