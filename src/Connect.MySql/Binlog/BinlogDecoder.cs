using System.Buffers.Binary;
using System.IO.Hashing;
using System.Numerics;
using System.Text;
using Millrace.Base;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Sessions;

namespace Millrace.Connect.MySql.Binlog;

/// <summary>
/// Turns the binlog events of MySQL and MariaDB into <see cref="BinlogEvent"/>s, without I/O. An event that is corrupt,
/// unknown or an incident throws a <see cref="ConnectorException"/> with its position; none is skipped.
/// Invariants:
/// - Nothing of an event is used before its checksum is verified.
/// - After each event, <see cref="NextInPayload"/> is called until it returns null.
/// </summary>
internal sealed class BinlogDecoder : IDisposable
{
    public const int HeaderSize = 19;
    private const int ChecksumSize = 4;
    private const int FlagsOffset = 17;
    private const int NoForeignKeyChecks = 2;
    private const int FileInUse = 0x01;
    private const int Artificial = 0x20;
    private const int MaxTables = 4096;

    private readonly BinlogEvent _event = new();
    private readonly Dictionary<long, (byte[] Body, TableMap Map)> _tables = [];
    private readonly GtidDecoder _gtids = new();
    private readonly Inflater _inflater = new();
    private readonly PayloadReader _payload = new();

    // A stream's first event has the checksum that the client announced; then each file's format description decides.
    private bool _hasChecksums = true;
    private bool _isMariaDb;

    public BinlogDecoder(string file, long position) => (_event.File, _event.End) = (file, position);

    /// <summary>A decoder for <see cref="Replay"/>.</summary>
    public BinlogDecoder ForReplay() => new("", 0) { _isMariaDb = _isMariaDb };

    /// <summary>Decodes the <see cref="BinlogEvent.Bytes"/> of an earlier event again.</summary>
    public BinlogEvent Replay(ReadOnlyMemory<byte> bytes, string file, long start, long end)
    {
        (_event.File, _event.Start, _event.End) = (file, start, end);
        return Read(bytes);
    }

    /// <summary>Decodes one event as the server sends it. For a compressed transaction the result is of the kind
    /// Other, and its events follow from <see cref="NextInPayload"/>.</summary>
    public BinlogEvent Decode(ReadOnlyMemory<byte> bytes)
    {
        Invariant.That(!_payload.IsActive);
        var span = bytes.Span;
        CheckLength(span, span.Length);
        var isFormat = (EventType)span[4] == EventType.FormatDescription;
        if (isFormat ? span[^(ChecksumSize + 1)] != 0 : _hasChecksums)
            Verify(isFormat ? FormatChecksum(span) : Crc32.HashToUInt32(span[..^ChecksumSize]), span, span.Length);
        Advance(span, span.Length);
        return Read(isFormat || _hasChecksums ? bytes[..^ChecksumSize] : bytes);
    }

    /// <summary>Starts a compressed transaction that is too large for memory.</summary>
    public BinlogEvent DecodeSpooled(SpoolReader spool, long length)
    {
        Invariant.That(!_payload.IsActive);
        var head = new byte[1024];
        head = head[..spool(0, head.AsSpan(0, (int)Math.Clamp(length - ChecksumSize, 0, head.Length)))];
        CheckLength(head, length);
        var end = length - (_hasChecksums ? ChecksumSize : 0);
        if (_hasChecksums)
        {
            var (crc, chunk) = (new Crc32(), new byte[64 * 1024]);
            for (var offset = 0L; offset < end; offset += chunk.Length)
                crc.Append(chunk.AsSpan(0, spool(offset, chunk.AsSpan(0, (int)Math.Min(chunk.Length, end - offset)))));
            Verify(crc.GetCurrentHashAsUInt32(), chunk.AsSpan(0, spool(end, chunk.AsSpan(0, ChecksumSize))), length);
        }
        Advance(head, length);
        return Read(head, spool, end);
    }

    /// <summary>The next event of the current compressed transaction; null if there is none.</summary>
    public BinlogEvent? NextInPayload()
    {
        try
        {
            return _payload.IsActive && _payload.TryRead(out var bytes) ? Read(bytes) : null;
        }
        catch (InvalidDataException e)
        {
            throw _event.Corrupt(e);
        }
    }

    public void Dispose() => _payload.Dispose();

    /// <summary>The server clears a flag in this event when it closes the file, and keeps the checksum.</summary>
    private static uint FormatChecksum(ReadOnlySpan<byte> bytes)
    {
        var copy = bytes[..^ChecksumSize].ToArray();
        copy[FlagsOffset] &= unchecked((byte)~FileInUse);
        return Crc32.HashToUInt32(copy);
    }

    private static int CountBits(ReadOnlySpan<byte> bitmap, int bits)
    {
        var count = 0;
        for (var i = 0; i < bitmap.Length; i++)
            count += BitOperations.PopCount(bitmap[i] & (0xFFu >> Math.Max(0, (8 * (i + 1)) - bits)));
        return count;
    }

    private void CheckLength(ReadOnlySpan<byte> head, long length)
    {
        _event.Start = _event.End;
        var hasChecksum = _hasChecksums || head is [_, _, _, _, (byte)EventType.FormatDescription, ..];
        if (head.Length < HeaderSize + (hasChecksum ? ChecksumSize : 0)
            || BinaryPrimitives.ReadUInt32LittleEndian(head[9..]) != length)
            throw _event.Corrupt(new InvalidDataException($"its header does not fit its {length} bytes"));
    }

    private void Verify(uint checksum, ReadOnlySpan<byte> bytes, long length)
    {
        if (checksum == BinaryPrimitives.ReadUInt32LittleEndian(bytes[^ChecksumSize..]))
            return;
        // The header may be the damaged part, so the position is that after the last good event.
        throw _event.Corrupt(new InvalidDataException($"the checksum of its {length} bytes does not match"));
    }

    /// <summary>
    /// The header has the lower 32 bits of the event's end. It has 0 in events that are not at this place in the file,
    /// and in those inside a transaction of MariaDB 11.4 or later.
    /// </summary>
    private void Advance(ReadOnlySpan<byte> header, long length)
    {
        var next = BinaryPrimitives.ReadUInt32LittleEndian(header[13..]);
        var type = (EventType)header[4];
        var isInFile = (header[FlagsOffset] & Artificial) == 0
            && type is not (EventType.Heartbeat or EventType.HeartbeatV2)
            && (next != 0 || type is not (EventType.FormatDescription or EventType.StartEncryption));
        if (next == 0)
            _event.End += isInFile ? length : 0;
        else if (next < (uint)_event.End && (uint)_event.End - next > int.MaxValue)
            _event.End += unchecked(next - (uint)_event.End);
        else
            _event.End = (_event.End & ~0xFFFF_FFFFL) | next;
        _event.Start = isInFile ? _event.End - length : _event.End;
    }

    private BinlogEvent Read(ReadOnlyMemory<byte> bytes, SpoolReader? spool = null, long spooledLength = 0)
    {
        var header = bytes.Span[..HeaderSize];
        var type = (EventType)header[4];
        var body = bytes[HeaderSize..];
        _event.Timestamp = BinaryPrimitives.ReadUInt32LittleEndian(header);
        _event.ServerId = BinaryPrimitives.ReadUInt32LittleEndian(header[5..]);
        (_event.Bytes, _event.IsCompressed, _event.Kind) = (bytes, _payload.IsActive, EventKind.Other);
        try
        {
            if (type == EventType.TransactionPayload && !_payload.IsActive)
                _payload.Begin(body, spool is null ? body.Length : spooledLength - HeaderSize, spool);
            else
                _event.Kind = ReadTransactional(type, body) ?? ReadControl(type, new ByteReader(body.Span));
            return _event;
        }
        catch (InvalidDataException e)
        {
            throw _event.Corrupt(e);
        }
        catch (NotSupportedException e)
        {
            throw new ConnectorException($"the binlog event at {_event.Place} is not understood: {e.Message}",
                "upgrade Millrace. Or turn off the server feature that writes such events, and reset the connector's "
                + "offsets for a new snapshot", e);
        }
    }

    /// <summary>Returns null if the event is not one that transactions consist of.</summary>
    private EventKind? ReadTransactional(EventType type, ReadOnlyMemory<byte> body)
    {
        var reader = new ByteReader(body.Span);
        switch (type)
        {
            case >= EventType.WriteRowsV1 and <= EventType.DeleteRowsV1:
                return ReadRows(body, type - EventType.WriteRowsV1, type, hasExtra: false);
            case >= EventType.WriteRows and <= EventType.DeleteRows:
                return ReadRows(body, type - EventType.WriteRows, type, hasExtra: true);
            case EventType.PartialUpdateRows:
                return ReadRows(body, 1, type, hasExtra: true);
            case >= EventType.CompressedWriteRowsV1 and <= EventType.CompressedDeleteRows:
                return ReadRows(body, (type - EventType.CompressedWriteRowsV1) % 3, type,
                    hasExtra: type >= EventType.CompressedWriteRows);
            case EventType.TableMap:
                var id = reader.Integer(6);
                if (!_tables.TryGetValue(id, out var known) || !body.Span.SequenceEqual(known.Body))
                    _tables[id] = known = (body.ToArray(), TableMapDecoder.Decode(body.Span, _isMariaDb));
                _event.Table = known.Map;
                return EventKind.TableMap;
            case EventType.Query or EventType.ExecuteLoadQuery or EventType.CompressedQuery:
                QueryDecoder.Read(body, type, _isMariaDb, _event);
                if (type == EventType.CompressedQuery)
                    _event.Sql = _inflater.Inflate(_event.Sql);
                return EventKind.Query;
            case EventType.RowsQuery or EventType.AnnotateRows:
                // MySQL's starts with a length of one byte, which overflows.
                _event.Sql = body[reader.Take(type == EventType.RowsQuery ? 1 : 0).Length..];
                return EventKind.RowsQuery;
            case EventType.Xid:
                reader.UInt64();
                return EventKind.Xid;
            case EventType.XaPrepare:
                _event.IsOnePhase = reader.Byte() != 0;
                var (format, transaction, branch) = ((int)reader.UInt32(), reader.UInt32(), reader.UInt32());
                _event.Xa = XaId.Of(format, reader.Take(transaction), reader.Take(branch));
                return EventKind.XaPrepare;
            // Context for a statement that follows, and bookkeeping of the server.
            case EventType.IntVar or EventType.Rand or EventType.UserVar or EventType.BeginLoadQuery
                or EventType.AppendBlock or EventType.DeleteFile or EventType.Ignorable or EventType.ViewChange
                or EventType.TransactionContext or EventType.Stop or EventType.Checkpoint or EventType.StartEncryption:
                return EventKind.Other;
            default:
                return null;
        }
    }

    private EventKind ReadControl(EventType type, ByteReader reader)
    {
        if (_payload.IsActive)
            throw new NotSupportedException($"a compressed transaction has an event of type {(int)type}");
        // Every statement repeats its table maps, so none is needed across transactions.
        if (_tables.Count > MaxTables && type is not (EventType.Heartbeat or EventType.HeartbeatV2))
            _tables.Clear();
        switch (type)
        {
            case EventType.Gtid or EventType.AnonymousGtid:
                _gtids.ReadMySql(reader, type == EventType.AnonymousGtid, _event);
                return EventKind.Gtid;
            case EventType.TaggedGtid:
                _gtids.ReadTagged(reader, _event);
                return EventKind.Gtid;
            case EventType.MariaDbGtid:
                _gtids.ReadMariaDb(reader, _event);
                return EventKind.Gtid;
            case EventType.PreviousGtids or EventType.GtidList:
                _event.Gtids = type == EventType.GtidList ? GtidDecoder.ReadList(reader) : GtidSet.Decode(reader.Rest);
                return EventKind.PreviousGtids;
            case EventType.Rotate:
                _event.Start = _event.End = (long)reader.UInt64();
                _event.File = Encoding.UTF8.GetString(reader.Rest);
                return EventKind.Rotate;
            case EventType.Heartbeat:
                return EventKind.Heartbeat;
            case EventType.HeartbeatV2:
                while (!reader.IsEmpty && reader.Packed() is var field and not 0)
                {
                    var value = new ByteReader(reader.PackedBytes());
                    if (field == 2)
                        _event.Start = _event.End = value.Packed();
                }
                return EventKind.Heartbeat;
            case EventType.FormatDescription:
                ReadFormat(reader);
                return EventKind.Other;
            case EventType.Incident:
                reader.UInt16();
                var message = reader.IsEmpty ? "" : Encoding.UTF8.GetString(reader.Take(reader.Byte()));
                throw new ConnectorException(
                    $"the server recorded at {_event.Place} that changes are missing from its binlog: {message}",
                    "reset the connector's offsets for a new snapshot");
            default:
                throw new NotSupportedException($"its type {(int)type} is unknown");
        }
    }

    private void ReadFormat(ByteReader reader)
    {
        var version = reader.UInt16();
        _isMariaDb = reader.Take(50).IndexOf("MariaDB"u8) >= 0;
        reader.UInt32();
        if (version != 4 || reader.Byte() != HeaderSize || reader.Rest is not [.., 0 or 1])
            throw new NotSupportedException("the file has an unknown format or checksum algorithm");
        _hasChecksums = reader.Rest[^1] == 1;
    }

    /// <param name="body">The event's body.</param>
    /// <param name="operation">0 for inserts, 1 for updates, 2 for deletes.</param>
    /// <param name="type">The event's type.</param>
    /// <param name="hasExtra">Whether the event has version 2, with data on partitions and NDB.</param>
    private EventKind ReadRows(ReadOnlyMemory<byte> body, int operation, EventType type, bool hasExtra)
    {
        var reader = new ByteReader(body.Span);
        var id = reader.Integer(6);
        _event.SkipsForeignKeys = (reader.UInt16() & NoForeignKeyChecks) != 0;
        if (hasExtra)
            reader.Take(reader.UInt16() - 2);
        var width = reader.Packed();
        var size = (int)((width + 7) / 8);
        var bitmaps = body[^reader.Rest.Length..];
        reader.Take(size);
        reader.Take(operation == 1 ? size : 0);
        if (!_tables.TryGetValue(id, out var table))
        {
            // An event without rows and table only ends a statement.
            return reader.IsEmpty ? EventKind.Other
                : throw new InvalidDataException($"no table map precedes its rows of table {id}");
        }
        if (width != table.Map.Columns.Length)
            throw new InvalidDataException($"it has {width} columns, and its table map has {table.Map.Columns.Length}");
        _event.Table = table.Map;
        _event.Operation = operation switch { 0 => Operation.Create, 1 => Operation.Update, _ => Operation.Delete };
        _event.BeforeColumns = bitmaps[..size];
        _event.AfterColumns = bitmaps.Slice(operation == 1 ? size : 0, size);
        _event.HasAllColumns = CountBits(_event.BeforeColumns.Span, (int)width) == width
            && CountBits(_event.AfterColumns.Span, (int)width) == width;
        _event.HasPartialJson = type == EventType.PartialUpdateRows;
        var rows = body[^reader.Rest.Length..];
        _event.Rows = type >= EventType.CompressedWriteRowsV1 ? _inflater.Inflate(rows) : rows;
        return EventKind.Rows;
    }
}
