using System.Text.Json.Serialization;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Moments;

/// <summary>A table or a view's result in a <see cref="SourceStore"/>. It is stored as JSON.</summary>
/// <param name="Key">The columns that identify a row by their exact values; null for a multiset.</param>
internal sealed record StoredRelation(IReadOnlyList<StoredField> Columns, IReadOnlyList<int>? Key)
{
    /// <summary>The definition to which the rows belong.</summary>
    public CatalogEntry? Entry { get; init; }

    public string? Warning { get; init; }

    /// <summary>The wrong results of a view's rows; null if there are none.</summary>
    public IReadOnlyList<SqlFinding>? Findings { get; init; }

    /// <summary>Why the rows are behind their moment; null if they are not.</summary>
    public string? Error { get; init; }

    /// <summary>The number of the table that has the rows. No number is used twice.</summary>
    public int Table { get; init; }

    /// <summary>The slots of a row, including those of dropped columns.</summary>
    public int Width { get; init; }

    public static StoredRelation Of(IReadOnlyList<Column> columns, IReadOnlyList<int>? key) =>
        new([.. columns.Select(StoredField.Of)], key) { Width = columns.Count };

    /// <summary>Whether a row of one relation is also a row of the other, under the same key.</summary>
    public bool IsLike(StoredRelation other) =>
        Columns.Select(it => (it.Name, it.Form)).SequenceEqual(other.Columns.Select(it => (it.Name, it.Form)))
        && (Key is null ? other.Key is null : other.Key?.SequenceEqual(Key) == true);

    /// <exception cref="SqlException">The relation has no such column, or holds other values in it.</exception>
    public StoredField Require(string name, SqlType type) =>
        Columns.FirstOrDefault(it => it.Name == name) is { } field && field.Form == StoredField.FormOf(type) ? field
            : throw new SqlException(SqlState.UndefinedColumn,
                $"column \"{name}\" of type {type} has been dropped, renamed or given another type");
}

/// <param name="Form">What its type says about how values are held.</param>
/// <param name="Slot">Its place in a stored row, which it keeps when columns are added, dropped or renamed.</param>
internal sealed record StoredField(string Name, string Form, int Slot)
{
    /// <summary>The value of the rows that were stored before the column was added, in Base64; null for NULL.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Fill { get; init; }

    public Datum ReadFill() => Fill is null ? default : new RowReader(Convert.FromBase64String(Fill)).Value();

    public StoredField WithFill(Datum value) =>
        this with { Fill = value.IsNull ? null : Convert.ToBase64String(new RowWriter().Value(value).Span) };

    public static StoredField Of(Column column, int slot) => new(column.Name, FormOf(column.Type), slot);

    public static string FormOf(SqlType type) => type switch
    {
        { IsInteger: true } => nameof(TypeKind.Integer),
        { Element: { } element } => $"{type.Kind}({FormOf(element)})",
        { Kind: TypeKind.Struct } => $"({string.Join(',', type.Fields.Select(it => FormOf(it.Type)))})",
        _ => type.Kind.ToString(),
    };
}

/// <summary>A column after <see cref="SourceStore.Alter"/>.</summary>
/// <param name="Was">The name of the column whose values it keeps; null for a new column.</param>
/// <param name="Fill">What the stored rows have in a new column.</param>
internal sealed record AlteredColumn(Column Column, string? Was, Datum Fill = default);
