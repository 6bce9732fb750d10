using System.Text.Json;
using Millrace.Connect.Config;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Casts.Syntax;

/// <summary>One value of --cast: the columns that it selects, and what it does to them. Immutable.</summary>
internal sealed record CastRule(string Text)
{
    /// <summary>TABLE.COLUMN or SCHEMA.TABLE.COLUMN, with * for any text; null in a rule for a type.</summary>
    public string? Column { get; init; }

    public CastType? Type { get; init; }

    /// <summary>Null if the text only selects, which removes the rule with that selector.</summary>
    public ColumnCast? Cast { get; init; }

    /// <summary>Of the rules that select a column, one with the highest rank applies.</summary>
    public int Rank => Type?.Guards ?? (Column?.Contains('*', StringComparison.Ordinal) == true ? 3 : 4);

    private UserPattern Pattern => field ??= TableSelection.PatternOf(Column ?? "", TableSelection.ColumnParts);

    public static string NameOf(CastFunction function) => JsonNamingPolicy.KebabCaseLower.ConvertName($"{function}");

    /// <summary>Whether a function makes NULL of a value, so that its rule drops NOT NULL by default.</summary>
    public static bool YieldsNull(CastFunction function) =>
        function is CastFunction.ZeroDatesToNull or CastFunction.EmptyStringToNull or CastFunction.InfinityToNull;

    /// <summary>What follows the selector in a rule with this effect.</summary>
    public static string OptionsOf(ColumnCast cast) => (cast.Type is null ? "" : $" to {cast.Type}")
        + (cast.DropsDefault ? " drop default" : "")
        + (cast.DropsNotNull && !YieldsNull(cast.Function) ? " drop not null" : "")
        + (cast.Function == CastFunction.None ? "" : $" using {NameOf(cast.Function)}");

    public bool Replaces(CastRule earlier) =>
        Type == earlier.Type && string.Equals(Column, earlier.Column, StringComparison.OrdinalIgnoreCase);

    public bool Selects(TableDefinition table, ColumnDefinition column) => Type is null
        ? Pattern.IsMatch($"{table.ListedName}.{column.Name}")
        : Type.Includes(column.Type) || (column.BaseType is { } underlying && Type.Includes(underlying));
}
