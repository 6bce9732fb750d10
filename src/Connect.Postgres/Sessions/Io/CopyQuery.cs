using System.Runtime.InteropServices;
using Npgsql;

namespace Millrace.Connect.Postgres.Sessions.Io;

/// <summary>Reads a query's rows in COPY's text format through Npgsql, converted to UTF-8 as the stream's are.
/// </summary>
internal static class CopyQuery
{
    /// <summary>A block has thousands of short lines, and the caller may keep kilobytes for each until a pause.
    /// </summary>
    private const int MaxLinesPerPause = 250;

    /// <param name="sql">A session opened by <see cref="SqlSession"/>.</param>
    /// <param name="query">A SELECT.</param>
    /// <param name="take">Receives each line, which is valid and writable during the call.</param>
    /// <param name="cancellation">Cancels the read.</param>
    public static Task ReadAsync(
        NpgsqlConnection sql, string query, Action<Memory<byte>> take, CancellationToken cancellation) =>
        ReadAsync(sql, query, take, null, cancellation);

    /// <summary>Also waits for <paramref name="pause"/> after each block, and within a long one.</summary>
    public static async Task ReadAsync(NpgsqlConnection sql, string query, Action<Memory<byte>> take,
        Func<Task>? pause, CancellationToken cancellation)
    {
        var encoding = SqlSession.EncodingOf(sql);
        var converter = TextConverter.For(encoding);
        using var text = (StreamReader)await sql.BeginTextExportAsync(
            ServerEncodings.Copy(query, encoding), cancellation);
        var lines = new CopyTextReader(text.BaseStream);
        do
        {
            for (var count = 1; lines.TryRead(out var line); count++)
            {
                take(converter is null ? line : MemoryMarshal.AsMemory(converter.Convert(line)));
                if (pause is not null && count % MaxLinesPerPause == 0)
                    await pause();
            }
            if (pause is not null)
                await pause();
        }
        while (await lines.FillAsync(cancellation));
    }
}
