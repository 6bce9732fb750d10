using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Connect.SqlServer;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>Words the --cast with which a column takes a value that it refuses. Null says that none would.</summary>
/// <param name="table">The full name of the source's table.</param>
/// <param name="column">The target's column.</param>
internal sealed class CastAdvice(string table, Column column, ColumnOrigin origin, bool isKey)
{
    private ColumnCast Present => (origin.Source.Cast ?? new()) with { Function = origin.Function };

    /// <summary>Whether a function is advised for all columns of the type, unless this one has a rule.</summary>
    public bool PrefersType { get; init; }

    public CommandOption? AllowingNull => isKey ? null : ForColumn(Present with { DropsNotNull = true });

    /// <summary>The usual type holds more than a chosen one, and text holds any number or date.</summary>
    public CommandOption? Widening => column.Declared != origin.UsualType ? To(origin.UsualType)
        : column.Kind == LogicalKind.Decimal || Conversions.HasDate(column.Logical) ? To(Text) : null;

    private string Text => isKey ? "varchar(255)" : "text";

    /// <summary>Whether --time-digits can cut the seventh digit of a time, which it cannot in a key.</summary>
    public static bool CanCutDigit(SinkRecord record, string? name) =>
        record.Row?.Schema.Fields?.FirstOrDefault(it => it.Name == name) is { } field
        && record.Key.Struct?.Schema.IndexOf(field.Name) < 0 && new SqlServerScheme().HasSeventhDigit(field.Schema);

    public CommandOption? Using(CastFunction function)
    {
        if (isKey)
            return function == CastFunction.ZeroDatesToNull ? To(Text) : Widening;
        var cast = Present with { Function = function };
        return PrefersType && origin.Source.Cast is null && function != CastFunction.TinyintToBoolean
            ? Option($"type {CastType.Of(origin.Source.Type).Name}", cast) : ForColumn(cast);
    }

    /// <summary>For a value that the column's type does not hold.</summary>
    /// <param name="from">Its type in the event.</param>
    public CommandOption? For(DataType from, Value value, SqlDialect target)
    {
        var isForPostgres = target.Product == TypeMapping.Postgres;
        CastFunction[] functions = column.Kind == LogicalKind.Boolean ? [CastFunction.TinyintToBoolean]
            : isForPostgres ? [CastFunction.ZeroDatesToNull, CastFunction.RemoveNullCharacters]
            : value.Verbatim is [>= '0' and <= '9', _, _, _, '-', ..] ? [CastFunction.ZeroDatesToNull]
            : [CastFunction.InfinityToNull];
        var function = Array.Find(functions, it => it != origin.Function && ConvertedField.Changes(it, from, value));
        return function == CastFunction.None ? Widening : Using(function);
    }

    private static CommandOption Option(string selector, ColumnCast cast) =>
        new("--cast", selector + CastRule.OptionsOf(cast));

    /// <summary>A rule cannot have the labels of an enum.</summary>
    private CommandOption To(string type) =>
        ForColumn(Present with { Type = type.Contains('\'', StringComparison.Ordinal) ? Text : type });

    private CommandOption ForColumn(ColumnCast cast) =>
        Option($"column {CommandOption.PatternOf($"{table}.{column.Name}")}", cast);
}
