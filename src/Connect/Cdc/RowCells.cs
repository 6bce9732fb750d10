using System.Text.Unicode;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>
/// Writes rows as a journal stores them. Masks apply, and values are converted as for an event, so a value that does
/// not fit is found here and not by each reader. Pure.
/// </summary>
internal static class RowCells
{
    /// <summary>A longer text is not stored beside its literal, so that a large row is not stored twice.</summary>
    private const int MaxSecondTextBytes = 32 << 10;

    /// <summary>Writes a cell for each column; <paramref name="old"/> supplies values that did not change.</summary>
    public static void Write(
        TableColumn[] columns, Row row, BeforeKind before, Row? old, bool replaceNull, JsonOutput output)
    {
        foreach (var column in columns)
        {
            var from = row.Kind(column.Index) == ValueKind.Unchanged && old?.Kind(column.Index) == ValueKind.Text
                ? old : row;
            if (column.Constant is { } constant)
                Cell.Write(CellKind.Literal, constant, output);
            else if (from.Kind(column.Index) == ValueKind.Text)
                WriteValue(column.Type, from.Text(column.Index), output);
            else if (from.Kind(column.Index) == ValueKind.Unchanged)
                Cell.Write(CellKind.Unchanged, column.Type.Placeholder, output);
            else
                WriteNull(column, before, replaceNull, output);
        }
    }

    /// <param name="value">The value as the source has it in a <see cref="Row"/>.</param>
    public static void WriteValue(ColumnType type, ReadOnlySpan<byte> value, JsonOutput output)
    {
        if (KindWithoutConversion(type, value) is { } plain)
        {
            Cell.Write(plain, value, output);
            return;
        }
        var keepsText = type.SourceType.Length > 0 && value.Length <= MaxSecondTextBytes && Utf8.IsValid(value);
        var place = Cell.Begin(output);
        if (keepsText)
            Cell.Write(CellKind.String, value, output);
        type.Write(value, output);
        Cell.End(place, keepsText ? CellKind.TextAndLiteral : CellKind.Literal, output);
    }

    private static CellKind? KindWithoutConversion(ColumnType type, ReadOnlySpan<byte> value) =>
        ReferenceEquals(type.Write, ValueWriters.Digits) ? CellKind.Digits
        : ReferenceEquals(type.Write, ValueWriters.String) && Utf8.IsValid(value) ? CellKind.String
        : ReferenceEquals(type.Write, ValueWriters.HexAsBase64) && value.StartsWith(@"\x"u8) ? CellKind.Hex
        : null;

    private static void WriteNull(TableColumn column, BeforeKind before, bool replaceNull, JsonOutput output)
    {
        var place = Cell.Begin(output);
        column.WriteNull(before, replaceNull, output);
        var isNull = output.Written[(place + 1)..].SequenceEqual("null"u8);
        if (isNull)
            output.Truncate(place + 1);
        Cell.End(place, isNull ? CellKind.Null : CellKind.Literal, output);
    }
}
