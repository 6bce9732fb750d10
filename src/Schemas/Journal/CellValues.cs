using System.Buffers.Text;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Journal;

/// <summary>Turns a stored cell into an event's JSON, or into the value that a reader of that JSON gets. Pure.
/// </summary>
internal static class CellValues
{
    private static readonly byte[] NullLiteral = [.. "null"u8];
    private static readonly Value Placeholder = Value.Of(ChangeReader.DefaultPlaceholder);

    /// <summary>What an event has in place of an unchanged or verbatim value, which a header then names.</summary>
    public static Value WithoutMark(Value value, Schema schema) => value.Kind switch
    {
        DataKind.Unchanged when schema.Type == "string" => Placeholder,
        DataKind.Unchanged or DataKind.Verbatim => default,
        _ => value,
    };

    /// <summary>The reverse of <see cref="Read"/>, for a value of which the source has no text.</summary>
    public static void Write(Value value, Schema schema, JsonOutput output)
    {
        if (value.Kind is DataKind.Null or DataKind.Verbatim)
        {
            Cell.Write(CellKind.Null, [], output);
        }
        else if (value.Kind == DataKind.String && schema.Type == "string")
        {
            Cell.Write(CellKind.String, value.Utf8.Span, output);
        }
        else
        {
            var place = Cell.Begin(output);
            WithoutMark(value, schema).WriteJson(output);
            var kind = value.Kind == DataKind.Integer ? CellKind.Digits : CellKind.Literal;
            Cell.End(place, value.IsUnchanged ? CellKind.Unchanged : kind, output);
        }
    }

    public static void WriteJson(Cell cell, Schema schema, JsonOutput output)
    {
        switch (cell.Kind)
        {
            case CellKind.Null:
                output.Null();
                break;
            case CellKind.String:
                output.String(cell.Bytes.Span);
                break;
            case CellKind.Hex:
                output.Base64(cell.FromHex());
                break;
            case CellKind.Row:
                WriteRow(cell.Bytes, schema, output);
                break;
            default:
                output.Raw(cell.Literal.Span);
                break;
        }
    }

    /// <exception cref="FormatException">The cell does not match the schema.</exception>
    public static Value Read(Cell cell, Field field, JsonRecords literals) => cell.Kind switch
    {
        CellKind.Null when field.Schema is { Optional: true, Default: null } => default,
        CellKind.Null => literals.ReadLiteral(field, NullLiteral),
        CellKind.String => Value.OfUtf8(cell.Bytes),
        CellKind.Digits when field.Schema.Type is "int64" or "int32" or "int16"
            && TryReadInteger(cell.Bytes.Span, out var number) => Value.Of(number),
        CellKind.Hex => Value.OfBytes(cell.FromHex()),
        CellKind.Row => ReadRow(cell.Bytes, field.Schema, literals),
        _ => literals.ReadLiteral(field, cell.Literal),
    };

    /// <exception cref="FormatException">The cells do not match the schema.</exception>
    public static Value ReadRow(ReadOnlyMemory<byte> cells, Schema row, JsonRecords literals)
    {
        var fields = row.Fields ?? [];
        var values = new Value[fields.Count];
        for (var i = 0; i < values.Length; i++)
            values[i] = Read(Cell.Take(ref cells), fields[i], literals);
        return Value.Of(new Struct(row, values));
    }

    public static void WriteRow(ReadOnlyMemory<byte> cells, Schema row, JsonOutput output)
    {
        var (fields, labels) = (row.Fields ?? [], row.Labels);
        output.Raw((byte)'{');
        for (var i = 0; i < labels.Length; i++)
        {
            output.Raw(labels[i]);
            WriteJson(Cell.Take(ref cells), fields[i].Schema, output);
        }
        output.Raw((byte)'}');
    }

    private static bool TryReadInteger(ReadOnlySpan<byte> digits, out long number) =>
        Utf8Parser.TryParse(digits, out number, out var length) && length == digits.Length;
}
