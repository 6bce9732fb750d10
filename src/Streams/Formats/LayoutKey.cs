using System.Buffers.Binary;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>
/// The key of a <see cref="RecordLayout"/>. As in Kafka Streams, a window follows it in big-endian milliseconds: its
/// start, and before that a session's end.
/// </summary>
internal sealed class LayoutKey(Relation relation) : IRowEncoder
{
    private readonly LayoutPart _columns = new(relation, isKey: true);
    private readonly KeyWindow? _window = relation.Layout!.Window;
    private readonly bool _hasColumns = relation.Layout.Keys.Count > 0;

    private int WindowBytes => _window is null ? 0 : _window.Size is null ? 2 * sizeof(long) : sizeof(long);

    /// <exception cref="SqlException">The bytes do not fit the columns.</exception>
    public void Read(ReadOnlySpan<byte> key, Datum[] row)
    {
        if (key.Length < WindowBytes)
            throw new SqlException(SqlState.InvalidText, "the key is too short to have a window");
        if (_hasColumns)
            _columns.Read(key[..^WindowBytes], row);
        if (_window is null)
            return;
        var start = TimeOf(key[^sizeof(long)..]);
        row[_window.Start] = Datum.Of(start);
        row[_window.End] = Datum.Of(Times.Checked((Int128?)start + _window.Size ?? TimeOf(key[^WindowBytes..])));
    }

    /// <summary>Returns no bytes for a record without a key.</summary>
    public ReadOnlySpan<byte> Encode(Datum[] row, long copy = 0)
    {
        var columns = _columns.Encode(row);
        if (_window is null)
            return columns;
        var key = new byte[columns.Length + WindowBytes];
        columns.CopyTo(key);
        if (_window.Size is null)
            BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(^WindowBytes), row[_window.End].Long / Times.Millisecond);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(^sizeof(long)), row[_window.Start].Long / Times.Millisecond);
        return key;
    }

    private static long TimeOf(ReadOnlySpan<byte> bytes) =>
        Times.Checked((Int128)BinaryPrimitives.ReadInt64BigEndian(bytes) * Times.Millisecond);
}
