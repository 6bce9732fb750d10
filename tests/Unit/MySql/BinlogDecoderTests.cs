using System.Buffers.Binary;
using System.IO.Hashing;
using Millrace.Connect;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Types;
using Millrace.Schemas.Json;
using Millrace.Shared;

namespace Millrace.Unit.MySql;

/// <summary>Events that the tests' servers cannot be made to write, and the cost of a row.</summary>
public sealed class BinlogDecoderTests
{
    private const string Map = "010000000000 0000 016400 017400";

    [Theory]
    [InlineData(100, "", "at b.1:4 is not understood: its type 100 is unknown")]
    [InlineData(26, "0100 046c6f7374", "recorded at b.1:4 that changes are missing from its binlog: lost")]
    [InlineData(19, $"{Map} 01 63 00 00", "is not understood: column 1 of d.t has the unknown type 99")]
    [InlineData(40, "020107 010100 00", "is not understood: a transaction has the unknown compression type 7")]
    [InlineData(23, "090000000000 0000 01 01 0005", "is corrupt: no table map precedes its rows")]
    public void NoEventIsSkipped(byte type, string body, string problem)
    {
        using var decoder = new BinlogDecoder("b.1", 4);
        Assert.Contains(problem, Assert.Throws<ConnectorException>(() => decoder.Decode(Event(type, body))).Message);
    }

    [Fact]
    public void PositionsContinueBeyondFourGibibytesAndWithoutAnEnd()
    {
        const string Xid = "0100000000000000"; // 31 bytes with header and checksum
        using var decoder = new BinlogDecoder("b.1", uint.MaxValue - 10);
        Assert.Equal((1L << 32) + 20, decoder.Decode(Event(16, Xid, end: 20)).End);
        Assert.Equal((1L << 32) + 51, decoder.Decode(Event(16, Xid, end: 0)).End);
        Assert.Equal((1L << 32) + 51, decoder.Decode(Event(16, Xid, end: 82)).Start);
    }

    /// <summary>The file has columns of every type.</summary>
    [Fact]
    public async Task ARowAllocatesNothing()
    {
        var token = TestContext.Current.CancellationToken;
        List<string?[]> collations =
        [
            ["45", "utf8mb4", "4"], ["255", "utf8mb4", "4"], ["54", "utf16", "4"], ["60", "utf32", "4"],
            ["63", "binary", "1"],
        ];
        var types = new MySqlTypes(new TypeModes(new ValueModes()), await Charsets.LoadAsync(
            (sql, _) => Task.FromResult(sql == "SELECT VERSION()" ? [["9.6.0"]] : collations), token));
        var file = await File.ReadAllBytesAsync(Checkout.File("tests", "Data", "binlogs", "mysql.binlog"), token);
        using var decoder = new BinlogDecoder("b.1", 4);
        var (change, json, measured) = (new RowChange(), new JsonOutput(), 0);
        for (int at = 4, length; at < file.Length; at += length)
        {
            var bytes = file.AsMemory(at, length = BinaryPrimitives.ReadInt32LittleEndian(file.AsSpan(at + 9)));
            if (decoder.Decode(bytes) is { Kind: EventKind.Rows, HasPartialJson: false } rows)
            {
                var columns = (await types.ColumnsOfAsync(rows.Table, token))!;
                var layout = await types.LayoutAsync(columns, token);
                var writers = columns.Select(types.TypeOf).ToArray();
                Decode(bytes, layout, writers);
                Assert.Equal(0, Allocations.Of(() => Decode(bytes, layout, writers), limit: 0));
                measured++;
            }
            while (decoder.NextInPayload() is not null)
            {
            }
        }
        Assert.Equal(7, measured);

        void Decode(ReadOnlyMemory<byte> bytes, RowLayout layout, ColumnType[] writers)
        {
            for (var rows = decoder.Decode(bytes); layout.ReadChange(rows, change); json.Clear())
            {
                for (var i = 0; i < writers.Length; i++)
                {
                    if (change.After.Kind(i) == ValueKind.Text)
                        writers[i].Write(change.After.Text(i), json);
                }
            }
        }
    }

    private static byte[] Event(byte type, string body, uint end = 0)
    {
        byte[] bytes = [.. new byte[19], .. Convert.FromHexString(body.Replace(" ", "")), 0, 0, 0, 0];
        bytes[4] = type;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(9), bytes.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(13), end);
        Crc32.Hash(bytes.AsSpan(..^4), bytes.AsSpan(^4..));
        return bytes;
    }
}
