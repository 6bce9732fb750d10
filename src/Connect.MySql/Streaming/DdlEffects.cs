using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Events;
using Millrace.Connect.MySql.History;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// Applies DDL to the catalog, and handles what it does without row events: rows that arrive under a captured name or
/// leave it, and records that get another key. Owned by the stream, and used in an open transaction.
/// </summary>
internal sealed class DdlEffects(TableSchemas schemas, StreamTables tables, IChangeOutput output)
{
    private readonly SourceContext _context = schemas.Server.Context;
    private readonly HashSet<TableName> _truncated = [];

    /// <summary>Whether the topics announce DDL, so that their readers follow it.</summary>
    private bool HasMigrations => _context.Config[MigrationProperties.Provide];

    public async ValueTask ApplyAsync(Statement statement, CancellationToken cancellation)
    {
        var catalog = tables.Catalog;
        var named = statement switch
        {
            DropDatabase drop => tables.Captured(drop.Name),
            CreateDatabase { Replaces: true } create => tables.Captured(create.Name),
            _ => statement.Tables.Where(tables.Reader.IsCaptured),
        };
        var before = named.Distinct().ToDictionary(name => name, catalog.Find);
        foreach (var name in before.Keys.Where(name => catalog.MayReorder(statement, name)))
            output.KeyChanged(name.ToString());
        await tables.ApplyAsync(statement, cancellation);
        if (before.Count > 0)
            output.SchemaChanged();
        foreach (var (name, old) in before)
            await ReportAsync(statement, name, old, cancellation);
    }

    /// <summary>Reports a stored definition that the server's has replaced.</summary>
    public void Replaced(DeclaredTable stored, DeclaredTable present)
    {
        TableCreations.RequireMasks(schemas.Server, [stored], [present]);
        var name = present.Name.ToString();
        var resyncs = SnapshotProperties.ResyncsGaps(_context.Config)
            || JournalProperties.HasJournal(_context.Config.All);
        var fault = new TopicFault("definition_changed", $"the definition of {name} differs from the one that the "
            + "binlog gave, as after DDL with sql_log_bin=0. The server's is used from now on, and earlier events may "
            + "have wrong values", [name]);
        if (resyncs)
            _context.Findings.Add(new Finding(fault.Code, fault.Problem, "none needed: the table is read again")
            { Severity = Severity.Hint, Table = name }, _context.Log);
        else
            _context.Findings.Remember(fault, _context.Log);
        output.KeyChanged(name);
        output.SchemaChanged();
        ReportKey(stored, present);
        if (resyncs)
            output.Resync(name);
    }

    /// <summary>The former name if a statement only renames one table within its database; otherwise null.</summary>
    public static TableName? PlainlyRenamedBy(Statement statement) =>
        statement is not AlterTable { OnlyRenames: false } && RenamesOf(statement) is [var (former, name)]
        && former.Database == name.Database && !ToolCopies.IsCopy(former) ? former : null;

    private static IReadOnlyList<(TableName From, TableName To)> RenamesOf(Statement statement) => statement switch
    {
        AlterTable { Edit.NewName: { } name } alter => [(alter.Name, name)],
        RenameTables rename => rename.Pairs,
        _ => [],
    };

    private static bool IsOfLeftRows(Finding finding, TableName name) =>
        finding.Name == TopicFault.RowsLeftBehind && finding.Table == name.ToString();

    private bool HasLeftRows(TableName name) => _context.Findings.Current.Any(it => IsOfLeftRows(it, name));

    private async ValueTask ReportAsync(
        Statement statement, TableName name, DeclaredTable? old, CancellationToken cancellation)
    {
        var renames = RenamesOf(statement).Where(it => it.From != it.To).ToList();
        var sources = renames.Where(it => it.To == name && !ToolCopies.IsCopy(name)).Select(it => it.From).ToList();
        var now = tables.Catalog.Find(name);
        if (statement is TruncateTable)
        {
            await TruncateAsync(name, cancellation);
        }
        else if (now is null || statement is CreateTable { IfNotExists: false })
        {
            if (now is null)
                output.Dropped(name.ToString());
            var isSetAside = ToolCopies.IsCopy(name) || renames.Exists(it => it.From == name
                && ToolCopies.OriginalsOf(it.To).Contains(name));
            if ((old is { IsSequence: false } && !isSetAside) || (now is not null && HasLeftRows(name)))
                ReportLeftRows(name, isUsedAgain: now is not null);
        }
        else if (statement is AlterTable { Edit.UnloggedRows: not null }
            || sources.Exists(from => !ToolCopies.IsSwap(from, name)))
        {
            var isNew = old is null && !HasLeftRows(name);
            if (!isNew || !await IsLeftToReadersAsync(statement, now, cancellation))
                await ResyncAsync(now, isNew, cancellation);
        }
        else
        {
            if (sources.Count > 0 && await MayDropRowsAsync(old, now, cancellation))
                output.Resync(name.ToString());
            if (old is null && HasLeftRows(name))
                ReportLeftRows(name, isUsedAgain: true);
            ReportKey(old, now);
            ReportValues(old, now);
        }
    }

    /// <summary>Whether a journal's readers have a renamed table's rows, and so decide about a copy.</summary>
    private async ValueTask<bool> IsLeftToReadersAsync(
        Statement statement, DeclaredTable now, CancellationToken cancellation)
    {
        if (!output.TakesFills || !HasMigrations || now.Unknown is not null
            || PlainlyRenamedBy(statement) is not { } former || !tables.Reader.IsCaptured(former))
            return false;

        // Settings choose keys, columns, types and masks by the table's name. A schema does not show which mask.
        var old = now with { Name = former };
        var hidden = new HiddenColumns(_context.Config, TableCreations.AliasesOf);
        var (before, _) = await schemas.BuildAsync(old, cancellation);
        var (after, _) = await schemas.BuildAsync(now, cancellation);
        return FieldsOf(before).SequenceEqual(FieldsOf(after))
            && MasksOf(DdlMigrations.DefinitionOf(old)).SequenceEqual(MasksOf(DdlMigrations.DefinitionOf(now)));

        IEnumerable<ColumnRule?> MasksOf(TableDefinition table) =>
            table.Columns.Select(column => hidden.RuleOf(table, column.Name));

        static IEnumerable<string> FieldsOf(TableSchema table) =>
            table.Keys.Concat(table.Columns).Select(column => $"{column.Name} {column.Type.Schema}");
    }

    private async ValueTask TruncateAsync(TableName name, CancellationToken cancellation)
    {
        if (_context.Config[CaptureProperties.SkippedOperations].Contains("t") && _truncated.Add(name))
            _context.Log($"a TRUNCATE of {name.ToString().As("table")} is skipped, so its topic keeps "
                + $"the old keys. To publish truncates, set skipped.operations without t, such as none");
        await output.PublishAsync(await tables.SchemaOfAsync(name, cancellation),
            new RowChange { Operation = Operation.Truncate }, cancellation);
    }

    /// <summary>RENAME TABLE also renames views, which the catalog does not know.</summary>
    private async ValueTask ResyncAsync(DeclaredTable table, bool isNew, CancellationToken cancellation)
    {
        if (table.Unknown is not null && !await tables.Reader.ExistsAsync(table.Name, cancellation))
        {
            tables.Catalog.Apply(new DropTables([table.Name]));
            return;
        }
        _context.Findings.Replace(it => IsOfLeftRows(it, table.Name), [], _context.Log);
        if (isNew)
            output.ReadNew(table.Name.ToString());
        else
            output.Resync(table.Name.ToString());
    }

    /// <summary>The tools copy rows with INSERT IGNORE, so a new unique key discards those that it does not allow.
    /// </summary>
    private async ValueTask<bool> MayDropRowsAsync(
        DeclaredTable? old, DeclaredTable copy, CancellationToken cancellation)
    {
        var known = copy.Unknown is null ? copy : await tables.Reader.ReadAsync(copy.Name, cancellation);
        return old is { Unknown: null } && known is not null
            && known.Indexes.Any(index => index.IsUnique && !old.Indexes.Any(earlier => Implies(earlier, index)));

        bool Implies(IndexDefinition earlier, IndexDefinition index) => earlier.IsUnique
            && (earlier.IsPartial || !index.IsPartial)
            && earlier.Columns.All(column => index.Columns.Contains(column, DeclaredTable.Names));
    }

    private void ReportKey(DeclaredTable? old, DeclaredTable now)
    {
        if (old is not { Unknown: null } || now.Unknown is not null)
            return;
        var (before, after) = (schemas.KeyOf(old), schemas.KeyOf(now));
        if (before.Select(it => (it.Name, it.Form)).SequenceEqual(after.Select(it => (it.Name, it.Form))))
            return;
        var hasSameNames = before.Select(it => it.Name).SequenceEqual(after.Select(it => it.Name));
        Report(new TopicFault("key_changed", $"the key of {now.Name} changed between ({Join(before)}) and "
            + $"({Join(after)}): records with one key do not replace or delete records with the other", [$"{now.Name}"])
        {
            Repair = FaultRepair.Emptying,
            Advice = (hasSameNames ? "" : $"keep the old key with {RecordKeys.Property}, or ") + "empty the topic",
        });

        string Join(List<KeyColumn> key) =>
            string.Join(", ", key.Select(it => hasSameNames ? $"{it.Name} {it.Type}" : it.Name));
    }

    /// <summary>The topic of a dropped table is its history. It is wrong once another table has the name.</summary>
    private void ReportLeftRows(TableName name, bool isUsedAgain) => Report(new TopicFault(TopicFault.RowsLeftBehind,
        $"the rows of {name} are gone, because the table was dropped, replaced or renamed. Its topic keeps their keys",
        [name.ToString()])
    {
        Repair = isUsedAgain ? FaultRepair.Sweep : FaultRepair.NotNeeded,
        Advice = isUsedAgain ? null : "none needed, unless the name is used again",
    });

    private void ReportValues(DeclaredTable? old, DeclaredTable now)
    {
        if (HasMigrations || !_context.Findings.StoresFaults || old is not { Unknown: null } || now.Unknown is not null)
            return;
        var converted = now.Columns.Where(column => old.IndexOf(column.Name) is var at and >= 0
            && !ColumnTypes.KeepsValues(DdlMigrations.TypeOf(old.Columns[at]), DdlMigrations.TypeOf(column))).ToList();
        if (converted.Count > 0)
            Report(new TopicFault("values_changed", $"DDL has converted {NameList.Of(converted.Select(it => it.Name))} "
                + $"of {now.Name} without events, so its topic may have the former values", [now.Name.ToString()]));
    }

    private void Report(TopicFault fault)
    {
        if (HasMigrations)
            _context.Findings.AddAsHint(fault, _context.Log);
        else
            _context.Findings.Remember(fault, _context.Log);
    }
}
