using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Tables;
using MySqlConnector;

namespace Millrace.Connect.Jdbc.Checking;

/// <summary>Checks cast rules against the columns that a copy would give the target, and their values. Single use.
/// </summary>
internal sealed class CastChecks(Database database, CastSurvey survey)
{
    private readonly CastRules _rules = database.Settings.Casts;

    /// <summary>The first problem of each rule.</summary>
    private readonly Dictionary<string, string> _problems = [];

    /// <summary>The statement for each type whose extension the target's user cannot create.</summary>
    private readonly Dictionary<string, string> _extensions = [];

    private SqlDialect Dialect => database.Dialect;

    private bool IsWayBack => database.Settings.WayBack is not null;

    public async Task<List<Finding>> RunAsync(CancellationToken cancellation)
    {
        var product = survey.Tables is [{ Creation: { } first }, ..] ? first.Product : CastColumns.SourceOf(database);
        if (product is null || product == Dialect.Product)
            return _rules.Texts.Count == 0 ? [] : [CastRules.NotBetweenProducts];
        foreach (var rule in _rules.Texts.Select(CastRules.Parse))
        {
            if (rule.Text == CastRules.Defaults && Dialect is not PostgresDialect)
                _problems[rule.Text] = "it is for a copy from MySQL or MariaDB to PostgreSQL";
            else if (IsWayBack && AltersColumn(rule.Cast))
                _problems[rule.Text] = "it would alter a column of the old database, which a way back never does";
            else if (rule.Cast?.Type is { } type && !await CanHaveTypeAsync(type, cancellation))
                _problems[rule.Text] = $"the target has no type {type}";
        }
        var counts = new ValueCounts(survey, TypeMapping.DialectOf(product));
        var tables = await new CastColumns(database).ReadAsync(survey.Tables, cancellation);
        foreach (var table in tables.OrderBy(it => it.Difference.Table.Described.Table.EstimatedRows))
            await counts.CountAsync(table.Difference.Table.Original, [.. ProbesOf(table)], cancellation);
        return
        [
            .. _problems.Select(it => new Finding("cast_not_possible",
                $"the cast rule \"{it.Key}\" is not possible: {it.Value}", FixOf(it.Key))),
            .. counts.Findings(),
            .. tables.SelectMany(table => ChangedLinks(table.Creation.Table)),
        ];
    }

    /// <summary>Only a rule that names a column alters a table that was there before the pipeline.</summary>
    private static bool AltersColumn(ColumnCast? cast) =>
        cast is { IsOfColumn: true } and ({ Type: not null } or { DropsDefault: true } or { DropsNotNull: true });

    /// <summary>The other functions change only values that the parent's key could not have either.</summary>
    private static IEnumerable<Finding> ChangedLinks(TableDefinition table) =>
        from column in table.Columns
        where column.Cast?.Function is CastFunction.RightTrim or CastFunction.EmptyStringToNull
            && table.AllParts.Any(part => part.Parent is not null && part.Columns?.Contains(column.Id) == true)
        select new Finding("cast_of_foreign_key", $"a cast rule changes {table.FullName}.{column.Name}, but no key "
            + "that it refers to, so a row may lose its parent", "to keep its values, give it a rule with keep default")
        { Severity = Severity.Hint };

    private string FixOf(string rule) =>
        CastRules.Parse(rule).Cast?.Type is { } type && _extensions.TryGetValue(type, out var sql)
            ? $"have an administrator run {sql}; in the target, in a schema of its search path"
            : "correct or remove it";

    /// <summary>A copy creates the type's extension, so that is tried and rolled back.</summary>
    private async Task<bool> CanHaveTypeAsync(string type, CancellationToken cancellation)
    {
        if (Dialect is not PostgresDialect || Conversions.ExtensionFor(type) is not { } sql)
            return await HasTypeAsync(type, cancellation);
        await database.BeginAsync(cancellation);
        await database.TryAsync(sql, cancellation);
        var exists = await HasTypeAsync(type, cancellation);
        await database.AbortAsync(cancellation);
        if (!exists)
            _extensions[type] = sql;
        return exists;
    }

    /// <summary>MySQL parses a statement before it looks for its table.</summary>
    private async Task<bool> HasTypeAsync(string given, CancellationToken cancellation)
    {
        var type = Conversions.Normalized(given, Dialect);
        if (Dialect is PostgresDialect)
            return await database.TryAsync($"SELECT NULL::{type} WHERE false", cancellation) is null;
        return await database.TryAsync($"ALTER TABLE {Dialect.Quote(database.Owner)} ADD n {type}", cancellation)
            is MySqlException { ErrorCode: MySqlErrorCode.NoSuchTable or MySqlErrorCode.TableAccessDenied };
    }

    private IEnumerable<(string Column, ValueProbe Probe)> ProbesOf(TranslatedTable table)
    {
        var (source, product) = (table.Creation.Table, table.Creation.Product);
        var conversions = new Conversions(product, source, Dialect, database.Settings.WayBack);
        var shape = table.Present is null ? table.Difference.Wanted : table.Difference.Shape(table.Present).Table;
        foreach (var column in source.Columns.Where(it => it is { IsMasked: false, Generated: null }))
        {
            if (shape.Find(column.Name) is not { } stored)
                continue;
            var origin = conversions.OriginOf(column, stored);
            if (_rules.RuleOf(source, column) is { Text: not CastRules.Defaults, Cast: { } cast } rule
                && ProblemOf(cast, table, origin, conversions) is { } problem)
                _problems.TryAdd(rule.Text, $"{source.FullName}.{column.Name} {problem}");
            var name = table.Difference.Table.SourceNameOf(column);
            var target = new Column(name, stored.Type, Dialect.Parse(stored.BaseType ?? stored.Type));
            var advice = new CastAdvice(source.FullName, target, origin, source.Key.Contains(column.Name))
            {
                PrefersType = !table.Difference.IsUsers,
            };
            var refusesNull = stored.NotNull && (!column.NotNull || CastRule.YieldsNull(origin.Function));
            var probes = new ValueProbes(TypeMapping.DialectOf(product), Dialect, target, origin, advice);
            foreach (var probe in probes.All(refusesNull))
                yield return (name, IsWayBack ? probe with { Option = null } : probe);
        }
    }

    /// <summary>A rule for a type passes over keys, and over the types of the user's own tables.</summary>
    private string? ProblemOf(ColumnCast cast, TranslatedTable table, ColumnOrigin origin, Conversions conversions)
    {
        var column = origin.Source;
        if (cast.Type is { } type && conversions.OriginOf(column, Dialect.Parse(Conversions.Normalized(type, Dialect)))
            .Conversion == Conversion.Impossible)
            return $"is {column.Type}, which cannot be converted to {type}";
        var isKey = table.Creation.Table.Key.Contains(column.Name);
        if (cast.Function == origin.Function || (!cast.IsOfColumn && (isKey || table.Difference.IsUsers)))
            return null;
        return isKey ? "is part of the key, whose values must not change"
            : cast.Function == CastFunction.TinyintToBoolean ? "must be an integer, and be cast to boolean"
            : $"is {column.Type}, to which {CastRule.NameOf(cast.Function)} does not apply";
    }
}
