using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Npgsql;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>Sends rows in COPY's text format, in pieces, so that the server works meanwhile.</summary>
internal static class CopyRows
{
    private const int PieceBytes = 32 * 1024;
    private static readonly SearchValues<byte> Special = SearchValues.Create("\\\t\n\r\0"u8);

    public static Task SendAsync(
        NpgsqlConnection connection, SqlDialect dialect, Step step, CancellationToken cancellation) => SendAsync(
        connection, StatementOf(dialect, step.Layout), step.Rows.Count, (row, piece) => Write(step.Rows[row], piece),
        cancellation);

    /// <param name="texts">Row after row, with the default for NULL.</param>
    public static Task SendAsync(NpgsqlConnection connection, SqlDialect dialect, Layout layout,
        List<ReadOnlyMemory<byte>> texts, CancellationToken cancellation)
    {
        var columns = layout.Columns.Length;
        return SendAsync(connection, StatementOf(dialect, layout), texts.Count / columns,
            (row, piece) => Write(CollectionsMarshal.AsSpan(texts).Slice(row * columns, columns), piece), cancellation);
    }

    private static string StatementOf(SqlDialect dialect, Layout layout) =>
        $"COPY {dialect.Quote(layout.Table.Name)} ({dialect.Quote(layout.Columns)}) FROM STDIN";

    private static async Task SendAsync(NpgsqlConnection connection, string sql, int rows,
        Action<int, ArrayBufferWriter<byte>> write, CancellationToken cancellation)
    {
        var piece = new ArrayBufferWriter<byte>(2 * PieceBytes);
        await using var copy = await connection.BeginTextImportAsync(sql, cancellation);
        for (var i = 0; i < rows; i++)
        {
            write(i, piece);
            if (piece.WrittenCount < PieceBytes && i < rows - 1)
                continue;
            await ((StreamWriter)copy).BaseStream.WriteAsync(piece.WrittenMemory, cancellation);
            piece.ResetWrittenCount();
        }
    }

    private static void Write(ReadOnlySpan<ReadOnlyMemory<byte>> row, ArrayBufferWriter<byte> output)
    {
        for (var i = 0; i < row.Length; i++)
        {
            if (row[i].Equals(default(ReadOnlyMemory<byte>)))
                output.Write(@"\N"u8);
            else if (!TryEscape(row[i].Span, output))
                throw new SinkRecordException(PostgresDialect.NoNul);
            output.Write(i == row.Length - 1 ? "\n"u8 : "\t"u8);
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
        if (!TryEscape(text, output))
            throw row.Refused(column, PostgresDialect.NoNul);
    }

    /// <summary>Returns false for a text with the character NUL.</summary>
    private static bool TryEscape(ReadOnlySpan<byte> text, ArrayBufferWriter<byte> output)
    {
        while (text.IndexOfAny(Special) is var at and >= 0)
        {
            if (text[at] == 0)
                return false;
            output.Write(text[..at]);
            output.Write(text[at] switch
            {
                (byte)'\t' => @"\t"u8,
                (byte)'\n' => @"\n"u8,
                (byte)'\r' => @"\r"u8,
                _ => @"\\"u8,
            });
            text = text[(at + 1)..];
        }
        output.Write(text);
        return true;
    }
}
