using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Postgres.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Suspending;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Control;
using Millrace.Schemas.Tables;
using Npgsql;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>Shows and checks what <see cref="TargetSchema"/> would do. It changes nothing. Single use.</summary>
/// <param name="adopts">Whether the target's tables may have rows, and other definitions.</param>
internal sealed class TargetPlanner(Database database, bool adopts)
{
    /// <summary>A transaction keeps the locks of all that it creates, and PostgreSQL has room for some thousands.
    /// </summary>
    private const int MaxRehearsed = 500;

    private readonly SchemaPlan _plan = new();
    private readonly TargetDefinitions _catalog = new(database);
    private readonly List<MigrationStep> _rehearsed = [];
    private readonly List<MigrationStep> _foreignKeys = [];
    private readonly HashSet<string> _knownObjects = [];

    /// <summary>The statements without which the rows cannot be copied.</summary>
    private readonly List<string> _needed = [];

    /// <summary>The statements that precede the tables. A refused one counts only if a table needs it.</summary>
    public IReadOnlyList<string> Objects { get; init; } = [];

    private TargetChecks Checks => new(database, adopts, _plan.Findings);

    private bool IsPostgres => database.Settings.Url.Product == Product.Postgres;

    public async Task<SchemaPlan> PlanAsync(IReadOnlyList<DescribedTable> tables, CancellationToken cancellation)
    {
        // The checks of the source name the tables that cannot be copied.
        var possible = tables.Where(it => it.Creation?.Problem is null
            && (it.Row is null || it.Key.Count > 0 || database.Settings.TakesKeyless)).ToList();
        var wanted = await WantedTables.OfAsync(
            database, possible, new Tables(database, _ => { }).NameOf, cancellation);
        Checks.OfDefinitions(wanted);
        var twins = await CaseConflicts.ReadAsync(database, wanted.All.Select(table => table.Name), cancellation);
        _plan.Findings.AddRange(
            wanted.All.SelectMany(it => CaseConflicts.Collisions(database, it).Concat(twins.Check(it))));
        _plan.Findings.AddRange(
            await new Suspension(database, wanted.All.Select(table => table.Name)).CheckAsync(cancellation));
        foreach (var table in wanted.All.Where(table => table.Definition is null))
            await PlanFromRowAsync(table, cancellation);
        if (wanted.All.FindAll(table => table.Definition is not null) is not [_, ..] defined)
            return _plan;
        var found = await _catalog.ReadAsync(defined.Select(table => table.Name), cancellation);
        if (defined.Exists(table => table.Prerequisites.Count > 0))
            _knownObjects.UnionWith(await _catalog.ObjectsAsync(cancellation));
        var schema = await _catalog.SchemaCreationAsync(database.Settings.Tenancy.TargetSchema, cancellation);
        _plan.Before.AddRange(schema.Select(step => step.Sql));
        _rehearsed.AddRange(_plan.Before.Select(sql => new MigrationStep(sql) { IsOptional = true }));

        // The rehearsal may not reach every table, so objects come as early as they can.
        foreach (var table in defined.Where(table => table.Described.Creation?.NeededTables is null))
            PlanObjects(table, table.EarlyPrerequisites);
        foreach (var table in defined)
        {
            var present = found.GetValueOrDefault(table.Name);
            await PlanAsync(new(table, table.WithOwner(null, null, present), database.Dialect), present, cancellation);
        }
        _plan.After.AddRange(_foreignKeys.Select(step => step.Sql));
        var cascades = defined.Sum(table => Cascades(table.Described.Creation?.Table));
        var hidesOne = defined.Exists(table => table.Described.Creation?.Table.LeftOut?.Any(IsCascade) == true);
        _plan.HasAllCascades = cascades > 0 && !hidesOne && cascades == defined.Sum(it => Cascades(it.Definition));
        if (found.Count < defined.Count)
            await Checks.OfPrivilegesAsync(cancellation);
        _plan.Findings.AddRange(
            await RequiredKeys.CheckAsync(database, defined.Where(it => !found.ContainsKey(it.Name)), cancellation));
        if (await new SourceCode(database).FindAsync(_needed, cancellation) is { } code)
            RefuseCode(code);

        // MySQL could not undo the schema that its temporary tables would need.
        if (!IsPostgres && schema is not [])
            return _plan;

        // The sink's preflight reports a session that cannot write.
        if (_plan.Findings.Concat(await database.CheckAsync(cancellation)).All(it => it.Severity == Severity.Hint))
            await RehearseAsync([.. _rehearsed, .. IsPostgres && found.Count == 0 ? _foreignKeys : []], cancellation);
        return _plan;
    }

    private void RefuseCode(string sql) => Checks.Refuse("source_code", StepRunner.CodeProblem(sql),
        "give the target a user who is no superuser. Or, if you trust all who own tables in the source, give "
        + "--allow-source-code");

    private void Unplan(string sql)
    {
        _plan.Before.Remove(sql);
        _plan.After.Remove(sql);
    }

    private void PlanObjects(WantedTable table, IEnumerable<string> statements)
    {
        foreach (var sql in statements.Where(_knownObjects.Add))
        {
            _plan.Before.Add(sql);
            _rehearsed.Add(SourceCode.Prerequisite(sql, table.Definition!));
        }
    }

    private static int Cascades(TableDefinition? table) => (table?.Parts ?? []).Count(IsCascade);

    private static bool IsCascade(PartDefinition part) => SchemaPlan.HasCascade(part.Parent?.Actions ?? "");

    private async Task PlanFromRowAsync(WantedTable table, CancellationToken cancellation)
    {
        if (await database.DescribeAsync(table.Name, cancellation) is { } existing)
        {
            await Checks.OfExistingAsync(table, existing, [], cancellation);
        }
        else if (table.Described.Row is { } row)
        {
            var creation = new Migration("", null, RowTables.SourceOf(database, table.Described, row));
            _plan.Before.AddRange(new RowPlan(creation, table.Name, null, database, row).Steps().Select(it => it.Sql));
        }
    }

    private async Task PlanAsync(TableDifference table, TableDefinition? present, CancellationToken cancellation)
    {
        var name = table.Table.FullName;
        if (!adopts && table.Wanted.Extension is { } extension
            && (present is null || await database.HasRowsAsync(table.Name, cancellation)))
        {
            Checks.Refuse("table_not_supported", $"table {name} is created and filled by the extension {extension}",
                $"leave it out with --exclude {name}, and add your own rows of it to the target");
            return;
        }
        if (present is not null && await database.DescribeAsync(table.Name, cancellation) is { } copy)
            await Checks.OfExistingAsync(
                table.Table, copy, SchemaComparison.OfColumns(table, present), cancellation);
        if (present is not null && (adopts || !SchemaComparison.OfColumns(table, present).Any()))
            _plan.Findings.AddRange(table.TypeConflicts(present));
        var first = present is null ? table.Creation() : table.Shape(present);
        var (early, late) = (table.Steps(first), table.Steps(table.Tightening(first.Table)));
        late.AddRange(table.Additions(first.Table, part => part.Parent is null));
        PlanObjects(table.Table, table.Table.EarlyPrerequisites);
        _plan.Before.AddRange(early.Select(step => step.Sql));
        _needed.AddRange(early.Concat(late).SelectMany(SourceCode.NeededOf));
        _plan.After.AddRange(late.Select(step => step.Sql));
        _foreignKeys.AddRange(table.Additions(first.Table, part => part.Parent is not null));
        if (present is null && IsPostgres)
            _rehearsed.AddRange(early);
        PlanObjects(table.Table, table.Table.Prerequisites);
        if (present is null && IsPostgres)
            _rehearsed.AddRange(late);
        else if (present is null && table.Table.IsTranslated)
            _rehearsed.AddRange(
                early.Select(step => new MigrationStep(step.Sql.Insert("CREATE".Length, " TEMPORARY"))));
    }

    /// <summary>
    /// Has the server itself find what it lacks or refuses. PostgreSQL runs the DDL in a transaction that is rolled
    /// back, and MySQL creates temporary tables.
    /// </summary>
    private async Task RehearseAsync(List<MigrationStep> steps, CancellationToken cancellation)
    {
        var runner = new StepRunner(database, _ => { }, _plan.Findings.Add, null) { LeftOut = Unplan };
        await runner.BeginAsync(cancellation);
        foreach (var sql in IsPostgres ? Objects : [])
            await runner.TryAsync(table: null, new MigrationStep(sql), cancellation);
        foreach (var step in steps.Take(MaxRehearsed))
        {
            if (await runner.TryAsync(table: null, step, cancellation) is not { } refusal
                || (step.IsOptional && StepRunner.IsDuplicate(refusal)))
                continue;
            if (await runner.MissesCodeAsync(refusal, cancellation))
            {
                RefuseCode(step.Sql);
                break;
            }
            var isUnknownInFunction = refusal is PostgresException
            {
                InternalQuery: not null,
                SqlState: PostgresErrorCodes.UndefinedFunction or PostgresErrorCodes.UndefinedObject
                    or PostgresErrorCodes.UndefinedTable,
            };
            Checks.Refuse("target_ddl", StepRunner.Refusal(step, refusal), isUnknownInFunction
                ? "a function uses that name. Give the target the source's search path with ALTER DATABASE ... SET "
                    + "search_path, create the object yourself, or leave the table out with --exclude"
                : "let the target's user create objects in its database and schemas, create the object yourself, "
                    + "or leave the table out with --exclude");
            break;
        }
        await database.AbortAsync(cancellation);
    }
}
