using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;
using MySqlConnector;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>The checks of a new pipeline's target that need no DDL. They add to a list of findings.</summary>
/// <param name="adopts">Whether the target's tables may have rows, and other definitions.</param>
internal sealed class TargetChecks(Database database, bool adopts, List<Finding> found)
{
    private SqlDialect Dialect => database.Dialect;

    public void Refuse(string name, string problem, string fix) => found.Add(new Finding(name, problem, fix));

    /// <summary>Names what the target cannot have of the source's definitions.</summary>
    public void OfDefinitions(WantedTables wanted)
    {
        if (wanted.Collision(database.IgnoresCaseOfTables) is var (second, problem))
            Refuse("name_not_possible", problem, $"give one another name with --rename, or give --exclude {second}");
        var translated = wanted.All.FindAll(table => table.IsTranslated);
        foreach (var table in translated)
        {
            var names = (table.Definition?.Columns ?? []).Select(column => column.Name).Prepend(table.Name.Name);
            foreach (var name in names.Where(name => !Dialect.Fits(name)))
                Refuse("name_not_possible", $"{Dialect.Product} cannot have the name {name} of {table.FullName}",
                    $"rename it, or leave the table out with --exclude {table.FullName}");
        }
        var creations = translated.ConvertAll(table => table.Described.Creation!);
        var caveats = (
            from creation in creations
            from column in CopiedColumns.Of(creation, Dialect)
            let caveat = column.Mapped?.Caveat
            where caveat is not null && column.Source.Cast is null or { Function: CastFunction.None }
            select (creation.Table.FullName, column.Source.Name, caveat)).ToList();

        // Nearly every date and text of MySQL has a caveat, and the values that exist are counted.
        if (Dialect.Product != TypeMapping.Postgres)
            found.AddRange(ColumnCaveats.Of(caveats));
        else if (caveats.Count > 0 && !database.Settings.Casts.Texts.Contains(CastRules.Defaults))
            Hint("column_not_exact", $"the target cannot hold {string.Join(", or ", caveats.Select(it => it.caveat)
                .Distinct())}", "none is needed unless such a value occurs. It then stops the pipeline, which names a "
                + $"rule for it. To convert all of them, and tinyint(1) to boolean, give --cast {CastRules.Defaults}");
        found.AddRange(ColumnCaveats.OfGenerated(
            from creation in creations
            from column in creation.Table.Columns
            where column.Generated is not null
            select (creation.Table.FullName, column.Name)));
        if (wanted.Untranslated.Count > 0)
            Hint("definition_left_out", $"these have no counterpart in {Dialect.Product}, and are left out: "
                + string.Join(", ", wanted.Untranslated), "add what the target needs of them after the initial copy");
        if (wanted.LeftOut.Count > 0)
            Hint("constraint_left_out", "these name a masked or excluded column or a table that is not copied, and "
                + $"are left out: {NameList.Of(wanted.LeftOut)}", "none is needed");
    }

    /// <summary>An upsert needs the source's key, and the source has applied its triggers and foreign keys.</summary>
    /// <param name="differences">The columns that do not fit.</param>
    public async Task OfExistingAsync(
        WantedTable table, Table copy, IEnumerable<string> differences, CancellationToken cancellation)
    {
        var quoted = Dialect.Quote(copy.Name);
        if (copy.Denied.Any(right => right.Length > 0))
        {
            Refuse("table_privileges", $"the target's user may not read and write table {copy.Name}",
                $"GRANT SELECT, INSERT, UPDATE, DELETE ON {quoted} TO that user;");
            return;
        }
        if (await database.ReactionsAsync(copy.Name, cancellation) is [var reaction, ..])
            Refuse("target_trigger", $"the target's {reaction.Name} would act on rows that have passed the source's "
                + "triggers", "drop it, and create it again after the cutover");
        if (adopts && table.Definition is not null)
            return;
        var drop = $"or drop {quoted} in the target, so that it is created as in the source";
        if (!adopts && await database.HasRowsAsync(copy.Name, cancellation))
            Refuse("target_not_empty",
                $"the target's table {copy.Name} has rows ({await database.CountRowsAsync(copy.Name, cancellation)})",
                $"give --adopt to replace those that differ and delete those that the source lacks, empty it, {drop}");
        foreach (var difference in differences)
            Refuse("column_differs", difference, $"alter the table, {drop}");
        var names = new Tables(database, _ => { });
        List<string> key = table.Described.Row is null ? []
            : [.. table.Described.Key.Select(field => names.ColumnOf(copy, field)?.Name ?? field)];
        if (key.Count > 0 && !copy.IsUniqueKey(key))
            Refuse("key_differs", $"the target's table {copy.Name} lacks the source's key",
                $"ALTER TABLE {quoted} ADD PRIMARY KEY ({string.Join(", ", key.Select(Dialect.Quote))});");
        found.AddRange(ColumnCaveats.Of(
            from field in table.Definition is null ? table.Described.Row?.Fields ?? [] : []
            let column = names.ColumnOf(copy, field.Name)
            let type = DataType.Of(field.Schema)
            where column is not null && column.Kind == type.Kind && !column.Logical.Covers(type)
            select (copy.Name.Name, column.Name, "all values of the source in its narrower columns")));
    }

    /// <summary>
    /// MySQL cannot roll DDL back. But it checks privileges, also those of roles, before it looks for a table. So
    /// statements on one that does not exist show them, and change nothing.
    /// </summary>
    public async Task OfPrivilegesAsync(CancellationToken cancellation)
    {
        if (database.Settings.Url.Product != Product.MySql)
            return;
        var absent = Dialect.Quote(database.Owner);
        (string Privilege, string Sql)[] probes =
        [
            ("SELECT", $"SELECT 1 FROM {absent}"), ("INSERT", $"INSERT INTO {absent} VALUES ()"),
            ("UPDATE", $"UPDATE {absent} SET n = 0"), ("DELETE", $"DELETE FROM {absent}"),
            ("ALTER", $"ALTER TABLE {absent} ADD n int"), ("INDEX", $"CREATE INDEX n ON {absent} (n)"),
        ];
        var missing = new List<string>();
        foreach (var (privilege, sql) in probes)
        {
            var refusal = await database.TryAsync(sql, cancellation) as MySqlException;
            if (refusal?.ErrorCode == MySqlErrorCode.TableAccessDenied)
                missing.Add(privilege);
        }
        if (missing.Count > 0)
            Refuse("table_privileges",
                $"the target's user lacks the privileges {string.Join(", ", missing)} for new tables",
                $"GRANT ALL ON {Dialect.Quote(database.Settings.Url.Database)}.* TO that user;");
    }

    private void Hint(string name, string problem, string fix) =>
        found.Add(new Finding(name, problem, fix) { Severity = Severity.Hint });
}
