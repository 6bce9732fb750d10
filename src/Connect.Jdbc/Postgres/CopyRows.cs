using System.Buffers;
using System.Text;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Schemas.Data;
using Npgsql;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>Sends a step's rows in COPY's text format, in pieces, so that the server works meanwhile.</summary>
internal static class CopyRows
{
    private const int PieceBytes = 32 * 1024;
    private static readonly SearchValues<byte> Special = SearchValues.Create("\\\t\n\r\0"u8);

    public static async Task SendAsync(
        NpgsqlConnection connection, SqlDialect dialect, Step step, CancellationToken cancellation)
    {
        var piece = new ArrayBufferWriter<byte>(2 * PieceBytes);
        await using var copy = await connection.BeginTextImportAsync(
            $"COPY {dialect.Quote(step.Table.Name)} ({dialect.Quote(step.Columns)}) FROM STDIN", cancellation);
        for (var i = 0; i < step.Rows.Count; i++)
        {
            Write(step.Rows[i], piece);
            if (piece.WrittenCount < PieceBytes && i < step.Rows.Count - 1)
                continue;
            await ((StreamWriter)copy).BaseStream.WriteAsync(piece.WrittenMemory, cancellation);
            piece.ResetWrittenCount();
        }
    }

    private static void Write(Row row, ArrayBufferWriter<byte> output)
    {
        var columns = row.Layout.Columns;
        for (var i = 0; i < columns.Length; i++)
        {
            var value = row.PlainAt(i);
            if (value.Kind == DataKind.String)
                Escape(value.Utf8.Span, row, i, output);
            else if (value.Kind == DataKind.Integer && value.AsInt64.TryFormat(output.GetSpan(20), out var digits))
                output.Advance(digits);
            else if (row.TextAt(i) is { } text)
                Escape(Encoding.UTF8.GetBytes(text), row, i, output);
            else
                output.Write(@"\N"u8);
            output.Write(i == columns.Length - 1 ? "\n"u8 : "\t"u8);
        }
    }

    private static void Escape(ReadOnlySpan<byte> text, Row row, int column, ArrayBufferWriter<byte> output)
    {
        while (text.IndexOfAny(Special) is var at and >= 0)
        {
            output.Write(text[..at]);
            output.Write(text[at] switch
            {
                (byte)'\\' => @"\\"u8,
                (byte)'\t' => @"\t"u8,
                (byte)'\n' => @"\n"u8,
                (byte)'\r' => @"\r"u8,
                _ => throw row.Refused(column, PostgresDialect.NoNul),
            });
            text = text[(at + 1)..];
        }
        output.Write(text);
    }
}
