using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Migrations;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>
/// Says what each column of a target's table is to become. A wider type or a further default is the user's choice, and
/// stays until the source changes that column. Pure.
/// </summary>
/// <param name="former">The version of the source's table that the target has.</param>
internal sealed partial class ColumnDifference(
    Migration creation, TableDefinition former, TableDefinition wanted, SqlDialect dialect)
{
    /// <summary>Keeps the ids of added columns apart from the target's own.</summary>
    private const int FirstNewId = 100_000;

    private bool IsTranslated => creation.Product != dialect.Product;

    /// <summary>Whether a column takes all values of another.</summary>
    public static bool Holds(ColumnDefinition present, ColumnDefinition column, SqlDialect dialect)
    {
        var own = dialect.Parse(present.BaseType ?? present.Type);
        var needed = dialect.Parse(column.BaseType ?? column.Type);
        var isSame = present.Type == column.Type
            || (own.Label == needed.Label && own.Label is not ("enum" or "enum[]"));
        var lacksSign = own is { Kind: LogicalKind.Integer, Range: not null } && needed.Range is null;
        return isSame || ((own.Element ?? own).Kind != LogicalKind.Other && own.Covers(needed) && !lacksSign);
    }

    /// <summary>Returns the columns with the source's renames, and without those that it has dropped.</summary>
    public List<ColumnDefinition> Renamed(TableDefinition present)
    {
        var columns = new List<ColumnDefinition>();
        foreach (var column in present.Columns)
        {
            if (former.Find(column.Name) is not { } old)
                columns.Add(column);
            else if (creation.Table.Find(old.Id) is { Name: var name })
                columns.Add(IsTaken(name) ? column : column with { Name = name });
        }
        return columns;

        bool IsTaken(string name) => present.Find(name) is not null && former.Find(name) is null;
    }

    /// <summary>Returns columns that take the source's rows beside the old ones.</summary>
    public List<ColumnDefinition> Loose(TableDefinition present)
    {
        var isAlike = !IsTranslated && present.Options == wanted.Options;
        var columns = present.Columns.Where(column => !NeedsExpression(column))
            .Select(column => wanted.Find(column.Name) is { } goal ? Fitted(column, goal, isAlike) : OfUser(column))
            .ToList();
        var isReordered = !former.Columns.Select(it => it.Id).Where(id => id > 0).Order()
            .SequenceEqual(former.Columns.Select(it => it.Id).Where(id => id > 0));
        var place = 0;
        foreach (var goal in wanted.Columns)
        {
            var column = columns.Find(it => it.Name == goal.Name);
            if (column is null || isReordered)
            {
                // MySQL fills a new NOT NULL column with its type's zero.
                column ??=
                    goal with { Id = FirstNewId + goal.Id, NotNull = goal is { NotNull: true, Clause: not null } };
                columns.Remove(column);
                columns.Insert(place, column);
            }
            place = columns.IndexOf(column) + 1;
        }
        return columns;
    }

    /// <summary>Returns the columns with the NOT NULL that old rows may have prevented.</summary>
    public List<ColumnDefinition> Tight(TableDefinition present) =>
    [
        .. present.Columns.Select(column => column.NotNull || wanted.Find(column.Name) is not { NotNull: true } goal
            ? column : column with { NotNull = true, Clause = ClauseOf(goal, column.Type) }),
    ];

    private static string? ClauseOf(ColumnDefinition goal, string type) =>
        goal.Clause is null ? null : type + goal.Clause[goal.Type.Length..];

    private static ColumnDefinition Nullable(ColumnDefinition column)
    {
        var at = MySqlDefinitions.Blanked(column.Clause ?? "").IndexOf(" NOT NULL", StringComparison.Ordinal);
        var clause = at < 0 ? column.Clause : column.Clause?.Remove(at, " NOT".Length);
        return column with { NotNull = false, Clause = clause };
    }

    /// <summary>The source's rows have no value for it.</summary>
    private static ColumnDefinition OfUser(ColumnDefinition column) =>
        column is { Default: null, IsCounted: false, Uses: null } ? Nullable(column) : column;

    /// <summary>Before version 17, PostgreSQL gives an expression only to a new column.</summary>
    private bool NeedsExpression(ColumnDefinition present) =>
        wanted.Find(present.Name) is { Generated: { } expression } goal && present.Generated != expression
        && (present.Generated is null || former.Find(goal.Id)?.Generated != expression);

    /// <param name="isAlike">Whether a clause of MySQL means the same in both tables.</param>
    private ColumnDefinition Fitted(ColumnDefinition present, ColumnDefinition goal, bool isAlike)
    {
        var source = creation.Table.Find(goal.Id) ?? goal;
        var old = former.Find(goal.Id) ?? source;
        var isRetyped = (present.Type, present.Collation) != (goal.Type, goal.Collation)
            && ((old.Type, old.Collation) != (source.Type, source.Collation) || !Holds(present, goal, dialect)
                || IsTooLongForKey(present, goal));
        var keepsDefault = goal.Default is null ? old.Default == source.Default || present.Default is null
            : !IsTranslated ? present.Default == goal.Default
            : PortableDefault.Of(dialect.Product, present.Default)
                == PortableDefault.Of(creation.Product, source.Default);
        var isKey = wanted.Key.Contains(goal.Name);
        var fitted = present with
        {
            Type = isRetyped ? goal.Type : present.Type,
            Collation = isRetyped ? goal.Collation : present.Collation,
            NotNull = goal.NotNull && (present.NotNull || (isKey && goal.Clause is not null)),
            Default = keepsDefault && !(isRetyped && goal.Default is not null) ? present.Default : goal.Default,
            Generated = old.Generated is not null && goal.Generated is null ? null : present.Generated,
            IsRewritten = isRetyped && !isKey && present.Generated is null,
        };
        var hasOtherClause = !isAlike || present.Type != goal.Type ? goal.IsCounted && !present.IsCounted
            : ImpliedCharset().Replace(present.Clause ?? "", "") != ImpliedCharset().Replace(goal.Clause ?? "", "");
        if (goal.Clause is null || (fitted == present && !hasOtherClause))
            return fitted;
        fitted = fitted with { Clause = ClauseOf(goal, fitted.Type) };
        return fitted.NotNull ? fitted : Nullable(fitted);
    }

    /// <summary>MySQL's keys cannot have a long text.</summary>
    private bool IsTooLongForKey(ColumnDefinition present, ColumnDefinition goal) => goal.Clause is not null
        && dialect.Parse(present.Type).Length != dialect.Parse(goal.Type).Length
        && !(dialect.Parse(present.Type).Length < TypeMapping.MaxKeyLength)
        && wanted.AllParts.Any(part => part.RefusesRows && part.Columns?.Contains(goal.Id) == true);

    /// <summary>MySQL prints it only if the statement that made the column has named the collation.</summary>
    [GeneratedRegex(@" CHARACTER SET \w+(?= COLLATE )")]
    private static partial Regex ImpliedCharset();
}
