using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.MySql.Ddl;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>
/// Translates a migration's constant defaults and wider types between PostgreSQL and MySQL or MariaDB, where that gives
/// the rows and the columns that a copy would. Pure.
/// </summary>
/// <param name="migration">With the pipeline's casts.</param>
internal sealed partial class ColumnTranslation(Migration migration, SqlDialect dialect)
{
    private const Alterations Translatable =
        Alterations.OfColumns | Alterations.FillColumn | Alterations.RefineColumn;

    /// <summary>One of MySQL's indexes holds this many columns of the longest mapped varchar.</summary>
    private const int MaxIndexedTexts = 3;

    private bool IsToPostgres => dialect.Product == TypeMapping.Postgres;

    /// <summary>The columns that need more than a name and a type. Empty if any of them needs a copy.</summary>
    public List<TranslatedColumn> Columns()
    {
        var translatable = IsToPostgres ? Translatable | Alterations.RespellKey : Translatable;
        if (IsToPostgres == (migration.Product == TypeMapping.Postgres) || !translatable.HasFlag(migration.Changes))
            return [];
        if (MySqlColumnEdits.DroppedDefaultOf(migration) is { } column)
            return IsPlain(column) && NameOfType(column) != "enum" ? [new(column.Id, Fill: null, Default: null)] : [];
        List<TranslatedColumn?> columns =
        [
            .. migration.Added.Where(it => it.IsFilled || it.NotNull || it.Default is not null).Select(Filled),
            .. IsToPostgres ? migration.Kept.Where(it => it.Old.Type != it.New.Type).Select(it => Retyped(it.New))
                : migration.Kept.Where(it => !it.Old.IsDeclaredLike(it.New)).Select(it => Redeclared(it.Old, it.New)),
        ];
        return columns.Contains(null) ? [] : [.. columns.OfType<TranslatedColumn>()];
    }

    /// <summary>Whether the target's table has nothing that a column's statement would lose or leave behind.</summary>
    public bool Fits(TranslatedColumn column, TableDefinition present)
    {
        if (migration.Table.Find(column.Id) is not { } now)
            return false;
        if (migration.Before?.Find(column.Id) is not { } old)
            return present.Find(now.Name) is null;
        if (present.Find(old.Name) is not { } own || (own.IsCounted && !IsToPostgres))
            return false;
        if (old.Type == now.Type && old.NotNull == now.NotNull)
            return true;
        var (type, usual) = (dialect.Parse(own.Type), TypeOf(old));
        if (!type.Covers(usual) || !usual.Covers(type))
            return false;
        if (IsToPostgres)
            return true; // It changes a type without declaring the column again.
        var isLongText = TypeOf(now) is { Kind: LogicalKind.String, Length: null };
        return new MySqlClause(own.Clause) is { Collation: null, Comment: null, Check: null, IsInvisible: false }
            && (own.Default is null) == (column.Default is null)
            && present.AllParts.Where(part => part.Columns?.Contains(own.Id) == true)
                .All(part => !isLongText && part is { Parent: null, Columns.Count: <= MaxIndexedTexts });
    }

    private static string NameOfType(ColumnDefinition column) =>
        (column.BaseType ?? column.Type) is var type && type.EndsWith(']') ? "array" : type.Split('(', ' ')[0];

    /// <summary>PostgreSQL's char(n) pads its values.</summary>
    private static bool IsPadded(ColumnDefinition column) =>
        (column.BaseType ?? column.Type).StartsWith("character(", StringComparison.Ordinal);

    /// <summary>A value of PostgreSQL as MySQL takes it; null if a default may round or convert it.</summary>
    private static string? InMySql(ColumnDefinition column, string value) => NameOfType(column) switch
    {
        "boolean" => value is "t" or "true" ? "1" : "0",
        "smallint" or "integer" or "bigint" or "numeric" when HeldNumber().IsMatch(value) => value,
        "text" or "character" or "enum" or "uuid" when PlainText().IsMatch(value) => value,
        "json" or "jsonb" when value is "{}" or "[]" => value,
        "date" or "timestamp" => value,
        _ => null,
    };

    private static TranslatedColumn? Retyped(ColumnDefinition column) =>
        column is { Cast: null or { Type: null }, IsMasked: false } ? new(column.Id, Fill: null, Default: null) : null;

    private bool IsPlain(ColumnDefinition column) =>
        column is { Cast: null, IsMasked: false, IsCounted: false, Generated: null }
        && !migration.Table.Key.Contains(column.Name) && !IsPadded(column);

    private TranslatedColumn? Filled(ColumnDefinition column)
    {
        if (!column.IsFilled || (column.Fill ?? column.OtherFill) is not { } value || !IsPlain(column)
            || (IsToPostgres ? value : InMySql(column, value)) is not { } text
            || new PortableDefault(DefaultForm.Constant, text).SqlFor(TypeOf(column), dialect) is not { } fill)
            return null;

        // One statement of MySQL gives the old rows the default that the column keeps.
        return IsToPostgres ? new TranslatedColumn(column.Id, fill, fill) : WithDefault(column, fill);
    }

    /// <summary>PostgreSQL's stream does not show NOT NULL, so a new column may get it in a second migration.
    /// </summary>
    private TranslatedColumn? Redeclared(ColumnDefinition old, ColumnDefinition now)
    {
        var translatable = old with { Type = now.Type, NotNull = old.NotNull || now.NotNull };
        return IsPlain(now) && now.IsDeclaredLike(translatable) ? WithDefault(now, fill: null) : null;
    }

    private TranslatedColumn? WithDefault(ColumnDefinition column, string? fill)
    {
        var sql = PortableDefault.Of(migration.Product, column.Default)?.SqlFor(TypeOf(column), dialect);
        return sql is null && column.Default is not null ? null : new TranslatedColumn(column.Id, fill, sql);
    }

    private DataType TypeOf(ColumnDefinition column) =>
        dialect.Parse(TypeMapping.Of(migration.Product, column.BaseType ?? column.Type, dialect)?.Type ?? column.Type);

    /// <summary>What the widest mapped decimal holds.</summary>
    [GeneratedRegex(@"\A-?[0-9]{1,35}(\.[0-9]{1,30})?\z")]
    private static partial Regex HeldNumber();

    /// <summary>Printable ASCII that needs no escapes, so no character set or mode can change it.</summary>
    [GeneratedRegex(@"\A[ -~-['\\]]*\z")]
    private static partial Regex PlainText();
}
