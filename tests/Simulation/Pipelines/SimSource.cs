using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Simulation.Pipelines;

/// <summary>A transaction in the journal, and the source's tables after it.</summary>
internal sealed record SimCommit(ImmutableSortedDictionary<string, long> Tables, List<JournalEntry> Entries, int Era)
{
    /// <summary>Whether a restore of the source has undone it.</summary>
    public bool IsUndone { get; set; }
}

/// <summary>
/// A database with its capture. A table's rows are one number, which depends on every change and on their order.
/// A transaction's index is both its place in the log and its offset in the journal.
/// </summary>
internal sealed class SimSource(PipelineWorld world) : ICopySource
{
    /// <summary>The bit of a table's rows that stands for one partition. It affects no other bit.</summary>
    public const long Partition = long.MinValue;

    public List<SimCommit> Log { get; } = [new(ImmutableSortedDictionary<string, long>.Empty, [], 0)];

    public ImmutableSortedDictionary<string, long> Tables => Log[^1].Tables;

    public string? Activity { get; set; } = "a lock";

    public bool HasLargeViews { get; set; } = true;

    public bool AwaitsTransactions { get; private set; }

    public static long Changed(long rows, long change) => unchecked((rows * 31) + change);

    public static JournalTable NamesOf(string table) => new(table, "s", table["s.".Length..], table);

    public void Commit(ImmutableSortedDictionary<string, long> tables, params List<JournalEntry> entries) =>
        Log.Add(new(tables, entries, Log[^1].Era));

    public void Write(IReadOnlyList<string> tables) => Commit(
        tables.Aggregate(Tables, (all, table) => all.SetItem(table, Changed(all[table], Log.Count))),
        [.. tables.Select(ChangeOf)]);

    /// <summary>Creates, alters, renames or drops a table. Null stands for no table.</summary>
    public void Migrate(string? before, string? after, bool rewrites = false)
    {
        var rows = rewrites ? Log.Count : Changed(before is null ? 0 : Tables[before], Log.Count);
        var others = Tables.Remove(before ?? "");
        var migration = new Migration("", DefinitionOf(before), DefinitionOf(after)) { IsBackfilled = rewrites };
        Commit(after is null ? others : others.Add(after, rows),
            ChangeOf(migration.Table.FullName) with { Migration = migration });

        TableDefinition? DefinitionOf(string? name) => name is null ? null
            : new("s", NamesOf(name).Name, [new ColumnDefinition(1, "v", "int") { IsRewritten = rewrites }], []);
    }

    /// <summary>Changes a table's <see cref="Partition"/> without events.</summary>
    public void Attach(string table) => Commit(
        Tables.SetItem(table, Tables[table] ^ Partition), CopyEntry.OfAttached(table, "p"));

    /// <summary>Makes one transaction of all that an action commits.</summary>
    public void Transact(Action commits)
    {
        var first = Log.Count;
        commits();
        var whole = Log[^1] with { Entries = [.. Log[first..].SelectMany(commit => commit.Entries)] };
        Log.RemoveRange(first, Log.Count - first);
        Log.Add(whole);
    }

    /// <summary>The capture continues as with the consent of another pipeline.</summary>
    public void Restore(int index)
    {
        Log[(index + 1)..].ForEach(commit => commit.IsUndone = true);
        Log.Add(new(Log[index].Tables, [new CopyEntry(null, "restored")], Log[^1].Era + 1));
    }

    public LogPosition Parse(string position) => new Place(int.Parse(position, CultureInfo.InvariantCulture));

    public Task<string?> FindRewindAsync(LogPosition position, CancellationToken cancellation) =>
        world.Call(() => Log[((Place)position).Index].IsUndone && world.Bug != PipelineBug.RewindIsHidden
            ? "restored"
            : null);

    public async Task<ISourceSnapshot> OpenViewAsync(int readers, string? captured, CancellationToken cancellation)
    {
        if (!world.HasLongTransactions)
            return await world.Call(() => new View(this, Log.Count - 1));
        AwaitsTransactions = true;
        await world.AfterAsync(world.Below(2000));
        var view = new View(this, Log.Count - 1);

        // A late response lets the target pass the view.
        if (world.Strikes(oneIn: 4))
            await world.AfterAsync(1500);
        AwaitsTransactions = false;
        return view;
    }

    public Task<string> IdentityAsync(CancellationToken cancellation) => throw new NotSupportedException();

    public Task<string?> ActivityAsync(CancellationToken cancellation) => Task.FromResult(Activity);

    private ChangeEntry ChangeOf(string table) =>
        new(NamesOf(table), table, new ReadRecord(0, Log.Count, default, null, null, []));

    public ImmutableSortedDictionary<string, long> TablesAt(LogPosition position) =>
        Log[((Place)position).Index].Tables;

    internal sealed class View(SimSource source, int index) : ISourceSnapshot
    {
        public ImmutableSortedDictionary<string, long> Rows => source.Log[index].Tables;

        public LogPosition Position => new Place(index);

        public IReadOnlyList<ViewTable> Tables => [.. Rows.Keys.Select(name => new ViewTable(NamesOf(name), Size))];

        /// <summary>Some views have too many rows for one transaction of the target.</summary>
        private long Size => source.HasLargeViews && index % 5 == 0 ? 1_000_000 : 1;

        public Task<bool> AgreesAsync(
            string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation) =>
            Task.FromResult(index % 7 != 0);

        public Task<IReadOnlyList<DescribedTable>> DescribeAsync(
            IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
            Task.FromResult<IReadOnlyList<DescribedTable>>(
                [.. tables.Select(table => new DescribedTable(table, null, [], null))]);

        public Task<ViewTable?> NarrowAsync(
            ViewTable table, IReadOnlyList<string> partitions, CancellationToken cancellation) =>
            Task.FromResult<ViewTable?>(table with { Parts = partitions });

        public Task<LogPosition> EndAsync(CancellationToken cancellation) => Task.FromResult(Position);

        public Task<IReadOnlyList<string?>> SplitAsync(ViewTable table, int ranges, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
            ViewTable table, string? condition, CancellationToken cancellation) =>
            AsyncEnumerable.Empty<IReadOnlyList<ChangeEntry>>();

        public Task<List<string?[]>> QueryAsync(string settings, string sql, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public ValueTask DisposeAsync() => default;
    }

    private sealed record Place(int Index) : LogPosition
    {
        public override JsonObject ToJson() => throw new NotSupportedException();

        public override bool Covers(LogPosition other) => Index >= ((Place)other).Index;

        public override string Describe() => $"{Index}";
    }
}
