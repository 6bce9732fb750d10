using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Migrations;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>
/// Says what each column of a target's table is to become. A wider type or a further default is the user's choice, and
/// stays. A column that the user has made changes its type only with the source's column, or by a rule for it. Pure.
/// </summary>
/// <param name="former">The version of the source's table that the target has.</param>
internal sealed partial class ColumnDifference(
    Migration creation, TableDefinition former, TableDefinition wanted, SqlDialect dialect)
{
    /// <summary>Keeps the ids of added columns apart from the target's own.</summary>
    private const int FirstNewId = 100_000;

    public required Conversions Conversions { get; init; }

    /// <inheritdoc cref="Migrating.FollowedTable.IsUsers"/>
    public bool IsUsers { get; init; }

    /// <inheritdoc cref="Migrating.FollowedTable.IsPrepared"/>
    public bool IsPrepared { get; init; }

    private bool IsTranslated => creation.Product != dialect.Product;

    /// <summary>Whether a column can stand for a wanted one. Between products, each value must then fit it.</summary>
    public bool Takes(ColumnDefinition present, ColumnDefinition goal) => IsTranslated
        ? Conversions.OriginOf(creation.Table.Find(goal.Id) ?? goal, present).Conversion != Conversion.Impossible
        : Holds(present, goal);

    /// <summary>Whether the user has made a column, and it can take the source's values only with another type.
    /// </summary>
    public bool IsInTheWay(ColumnDefinition present)
    {
        if (wanted.Find(present.Name) is not { } goal || creation.Table.Find(goal.Id) is not { } source)
            return false;
        var isUsers = IsUsers || IsPrepared || former.Find(goal.Id) is null;
        var old = former.Find(goal.Id) ?? source;
        return isUsers && source.Cast is not { Type: not null, IsOfColumn: true }
            && IsRetyped(present, goal, old, source) && !FollowsSource(present, old, source);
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
        var columns = present.Columns.Where(column => !NeedsExpression(column))
            .Select(column => wanted.Find(column.Name) is { } goal ? Fitted(present, column, goal) : OfUser(column))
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
            || (IsUsers && former.Find(goal.Id) is { } old && (old.NotNull || old.Cast is not null))
            ? column : column with { NotNull = true, Clause = ClauseOf(goal, column.Type, column) }),
    ];

    /// <summary>MySQL declares a changed column again, which must not take the collation from the user's type.
    /// </summary>
    private string? ClauseOf(ColumnDefinition goal, string type, ColumnDefinition present)
    {
        if (goal.Clause?[goal.Type.Length..] is not { } attributes)
            return null;
        return IsUsers && type == present.Type && present.Clause?[type.Length..] is { } own
            ? type + LeadingCollation().Match(own).Value + LeadingCollation().Replace(attributes, "")
            : type + attributes;
    }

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

    /// <summary>Whether a column takes all values of another.</summary>
    private bool Holds(ColumnDefinition present, ColumnDefinition column)
    {
        var own = dialect.Parse(present.BaseType ?? present.Type);
        var needed = dialect.Parse(column.BaseType ?? column.Type);
        var isSame = present.Type == column.Type
            || (own.Label == needed.Label && own.Label is not ("enum" or "enum[]"));
        var lacksSign = own is { Kind: LogicalKind.Integer, Range: not null } && needed.Range is null;
        return isSame || ((own.Element ?? own).Kind != LogicalKind.Other && own.Covers(needed) && !lacksSign);
    }

    /// <summary>A rule may name a type without its schema.</summary>
    private bool IsRetyped(
        ColumnDefinition present, ColumnDefinition goal, ColumnDefinition old, ColumnDefinition source)
    {
        if (source.Cast is { Type: not null } cast && (cast.IsOfColumn || !IsUsers))
            return !$".{present.Type}".EndsWith($".{goal.Type}", StringComparison.Ordinal);
        if (IsUsers)
            return !Takes(present, goal) || (FollowsSource(present, old, source) && !Holds(present, goal));
        if ((present.Type, present.Collation) == (goal.Type, goal.Collation))
            return false;
        var isChanged = (old.Type, old.Collation, old.Cast?.Type) != (source.Type, source.Collation, source.Cast?.Type);

        // No widening changes a column's kind, so that is the user's choice also in the pipeline's own table.
        var isConverted = IsTranslated && KindOf(present) != KindOf(goal) && Takes(present, goal)
            && old.BaseType == source.BaseType;
        return (isChanged && !(IsPrepared && IsWider(present, old))) || !(Holds(present, goal) || isConverted)
            || IsTooLongForKey(present, goal);
    }

    private LogicalKind KindOf(ColumnDefinition column) => dialect.Parse(column.BaseType ?? column.Type).Kind;

    private bool IsWider(ColumnDefinition present, ColumnDefinition old) => Holds(present, old) && !Holds(old, present);

    /// <summary>Whether the source has changed a column's type. Between products, the target's must correspond.
    /// </summary>
    private bool FollowsSource(ColumnDefinition present, ColumnDefinition old, ColumnDefinition source)
    {
        if (!IsTranslated)
            return (old.Type, old.Collation) != (source.Type, source.Collation);
        var usual = new ColumnDefinition(old.Id, old.Name, Conversions.OriginOf(old, present).UsualType);
        return usual.Type != Conversions.OriginOf(source, present).UsualType
            && present.BaseType is null && Holds(present, usual) && Holds(usual, present);
    }

    private bool KeepsDefault(
        ColumnDefinition present, ColumnDefinition goal, ColumnDefinition old, ColumnDefinition source)
    {
        if (IsUsers)
            return source.Cast is not { IsOfColumn: true, DropsDefault: true }
                && (old.Default is null || old.Default == source.Default || old.Cast != source.Cast);
        if (goal.Default is null)
            return present.Default is null
                || (old.Default == source.Default && (old.Cast == source.Cast || goal.IsCounted));
        if (!IsTranslated)
            return present.Default == goal.Default;
        var portable = PortableDefault.Of(dialect.Product, present.Default);
        return portable?.SqlFor(dialect.Parse(goal.Type), dialect) is { } sql
            ? sql == goal.Default || portable.AsBytes() == PortableDefault.Of(dialect.Product, goal.Default)
            : PortableExpression.Outline(present.Default) == PortableExpression.Outline(goal.Default)
                || present.Default?.Contains(PortableDefault.Unreadable, StringComparison.Ordinal) == true;
    }

    /// <param name="table">The target's table, which has the present column.</param>
    private ColumnDefinition Fitted(TableDefinition table, ColumnDefinition present, ColumnDefinition goal)
    {
        var source = creation.Table.Find(goal.Id) ?? goal;
        var old = former.Find(goal.Id) ?? source;
        var isRetyped = IsRetyped(present, goal, old, source);
        var keepsDefault = KeepsDefault(present, goal, old, source);
        var allowsNull = !IsUsers ? !goal.NotNull : source.Cast is { IsOfColumn: true, DropsNotNull: true }
            || (old.NotNull && !source.NotNull && old.Cast == source.Cast);
        if (IsUsers && !isRetyped && keepsDefault && (present.IsCounted || !goal.IsCounted))
            return allowsNull ? Nullable(present) : present;
        var isAlike = !IsTranslated && table.Options == wanted.Options;
        var isKey = wanted.Key.Contains(goal.Name);
        var fitted = present with
        {
            Type = isRetyped ? goal.Type : present.Type,
            Collation = isRetyped ? goal.Collation : present.Collation,
            NotNull = !allowsNull && (present.NotNull || (isKey && goal.Clause is not null)),
            Default = keepsDefault && !(isRetyped && goal.Default is not null) ? present.Default : goal.Default,
            Generated = old.Generated is not null && goal.Generated is null ? null : present.Generated,
            IsRewritten = isRetyped && !isKey && !IsUsers && present.Generated is null,
        };
        var hasOtherClause = !isAlike || present.Type != goal.Type ? goal.IsCounted && !present.IsCounted
            : ImpliedCharset().Replace(present.Clause ?? "", "") != ImpliedCharset().Replace(goal.Clause ?? "", "");
        if (IsTranslated && goal.Clause is not null && source.Clause is not null)
        {
            var (own, other) = (new MySqlClause(present.Clause), new MySqlClause(goal.Clause));
            hasOtherClause |= own.IsSetOnUpdate != other.IsSetOnUpdate || own.Comment != other.Comment
                || PortableExpression.Outline(own.Expression) != PortableExpression.Outline(other.Expression);
            if (other.Collation is { } collation && collation != MySqlClause.CollationOf(table, present))
                fitted = fitted with { Collation = collation };

            // A stored column cannot become virtual.
            if (other.IsVirtual && !own.IsVirtual)
                goal = goal with { Clause = goal.Clause.Replace(") VIRTUAL", ") STORED", StringComparison.Ordinal) };
        }
        if (goal.Clause is null || (fitted == present && !hasOtherClause))
            return fitted;
        fitted = fitted with { Clause = ClauseOf(goal, fitted.Type, present) };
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

    [GeneratedRegex(@"\A( CHARACTER SET \w+)?( COLLATE \w+)?")]
    private static partial Regex LeadingCollation();
}
