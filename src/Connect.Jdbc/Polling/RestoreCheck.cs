using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>
/// Notices a table that has returned from a disk snapshot or a backup. After the server has restarted, the last row
/// that was read must still be there, unless all older rows are gone too, as in a table that is purged. The verdict is
/// stored in the offset, so it lasts until that is set or reset.
/// </summary>
/// <param name="serverStart">When the server started, in milliseconds since 1970; null if it does not say.</param>
internal sealed class RestoreCheck(SourceSession session, PolledTable table, long? serverStart)
{
    public const string Name = "history_changed";

    private const string StartMember = "mark_server_start_ms";
    private const string ColumnsMember = "mark_columns";
    private const string RowMember = "mark_row";

    /// <summary>The start of MySQL is computed from two values in whole seconds.</summary>
    private int ToleranceMs => session.Settings.IsMySql ? 1000 : 0;

    public IEnumerable<Finding> Findings(JsonObject? stored) => stored?[Name] is null ? [] :
    [
        Finding.Wrong(Name, table.FullName,
            $"{table.Label}: after a restart of the server, the last row that was read is missing or differs. If the "
            + "database was restored, the topic has rows that it has lost, and lacks new rows below the offset",
            "stop the connector, empty the topic and reset the offset; if the row was changed on purpose, set the "
            + $"offset again without its member {Name}"),
    ];

    /// <summary>Returns a new offset with the mark of its row, and the verdict of the offset before it.</summary>
    public JsonObject Marked(JsonObject offset, string select, object[] row, JsonObject? before)
    {
        if (before?[Name] is not null)
            offset[Name] = true;
        if (serverStart is null)
            return offset;
        offset[StartMember] = serverStart;
        offset[ColumnsMember] = DigestOf([select]);
        offset[RowMember] = DigestOf(row);
        return offset;
    }

    /// <summary>Returns the offset to store if the server has restarted since it was marked; otherwise null.</summary>
    /// <param name="select">The query of all rows, to which a condition can be appended.</param>
    public async Task<JsonObject?> RunAsync(
        JsonObject stored, string select, OffsetColumns offsets, CancellationToken cancellation)
    {
        if (serverStart is not { } start
            || !long.TryParse($"{stored[StartMember]}", CultureInfo.InvariantCulture, out var marked)
            || Math.Abs(start - marked) <= ToleranceMs)
            return null;
        var position = offsets.PositionOf(stored);
        var digests = new List<string>();
        await session.ReadAsync($"{select} WHERE {offsets.AtOrUpdated(position)} LIMIT 2", row =>
        {
            digests.Add(DigestOf(row));
            return default;
        }, cancellation);

        // Where rows are polled by their number alone, a new row can take the number of a lost one.
        var isReplaced = !session.Settings.UsesTimestamp && $"{stored[ColumnsMember]}" == DigestOf([select])
            && digests is [var digest] && digest != $"{stored[RowMember]}";
        if (isReplaced || (digests is [] && await session.QueryAsync(
            $"SELECT 1 FROM {table.From} WHERE {offsets.Before(position)} LIMIT 1", cancellation) is [_]))
            stored[Name] = true;
        stored[StartMember] = start;
        return stored;
    }

    /// <summary>It is short, so that it does not confirm a guess of a value.</summary>
    private static string DigestOf(object[] values)
    {
        var texts = values.Select(value => value is byte[] bytes ? Convert.ToBase64String(bytes) : value as string);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\0', texts))), 0, 2);
    }
}
