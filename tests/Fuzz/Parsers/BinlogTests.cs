using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Types;
using Millrace.Schemas.Json;

namespace Millrace.Fuzz.Parsers;

/// <summary>Events of real servers, mutated, are decoded to valid JSON or refused with their position.</summary>
public sealed class BinlogTests
{
    private const int ChecksumSize = 4;

    private static readonly int Scale = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" ? 50 : 1;

    private static readonly int Seed =
        int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture);

    /// <summary>A mutated event gets a matching length and checksum, so that it reaches the parser. A mutated table
    /// map is followed by the rows of its table.</summary>
    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task MutatedEventsDoNoHarm(string product)
    {
        var events = Events(product);
        using var replica = await Replica.StartAsync(product);
        Assert.All(events, valid => Assert.True(replica.Accepts(valid)));
        Assert.InRange(replica.Rows, 10, 20);
        var random = new Random(Seed);
        var maps = events.Where(e => e[4] == (byte)EventType.TableMap)
            .DistinctBy(e => e[BinlogDecoder.HeaderSize]).ToList();
        // A decompressor allocates its buffers first.
        var target = new ParserTarget([.. events], Parse, MaxAllocated: 1 << 20);
        Assert.InRange(target.Run(Seed, 25_000 * Scale), 250 * Scale, 24_750 * Scale); // both outcomes are exercised

        bool Parse(byte[] input)
        {
            var isAccepted = replica.Accepts(Sealed(input));
            var type = (EventType)input.ElementAtOrDefault(4);
            if (type == EventType.TableMap && isAccepted)
                events.FindAll(e => e[19] == input[19] && e[4] != input[4]).ForEach(rows => replica.Accepts(rows));
            // A real stream ends at a refusal, and this one continues from a clean state.
            if (replica.IsSpoiled || type is EventType.TableMap or EventType.FormatDescription)
                replica.Restore([events[0], .. maps]);
            return isAccepted;
        }
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public void AFlippedBitStopsAtThePositionOfItsEvent(string product)
    {
        var (random, position) = (new Random(Seed), 4L);
        using var decoder = new BinlogDecoder("binlog.000002", position);
        foreach (var valid in Events(product))
        {
            // The format description says itself whether it has a checksum.
            for (var at = 0; position > 4 && at < valid.Length; at += 1 + random.Next(8))
            {
                var damaged = valid.ToArray();
                damaged[at] ^= (byte)(1 << random.Next(8));
                Assert.StartsWith($"the binlog event at binlog.000002:{position} is corrupt",
                    Assert.Throws<ConnectorException>(() => decoder.Decode(damaged)).Message);
            }
            position = decoder.Decode(valid).End;
            while (decoder.NextInPayload() is not null)
            {
            }
        }
    }

    private static List<byte[]> Events(string product)
    {
        var file = File.ReadAllBytes(Checkout.File("tests", "Data", "binlogs", $"{product}.binlog"));
        List<byte[]> events = [];
        for (var at = 4; at < file.Length; at += events[^1].Length)
            events.Add(file[at..(at + BinaryPrimitives.ReadInt32LittleEndian(file.AsSpan(at + 9)))]);
        return events;
    }

    private static byte[] Sealed(byte[] input)
    {
        var bytes = input.ToArray();
        if (bytes.Length < BinlogDecoder.HeaderSize + ChecksumSize)
            return bytes;
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(9), bytes.Length);
        Crc32.Hash(bytes.AsSpan(..^ChecksumSize), bytes.AsSpan(^ChecksumSize..));
        return bytes;
    }

    /// <summary>Decodes events down to the JSON of their values, with the columns of the table maps.</summary>
    private sealed class Replica(MySqlTypes types) : IDisposable
    {
        private readonly RowChange _change = new();
        private readonly JsonOutput _json = new();
        private BinlogDecoder _decoder = new("binlog.000002", 4);
        private (TableMap Map, RowLayout? Layout, ColumnType[] Types) _table = (TableMap.None, null, []);

        public int Rows { get; private set; }

        /// <summary>Whether a compressed transaction was refused halfway.</summary>
        public bool IsSpoiled { get; private set; }

        public static async Task<Replica> StartAsync(string product)
        {
            List<string?[]> collations =
            [
                ["45", "utf8mb4", "4"], ["255", "utf8mb4", "4"], ["54", "utf16", "4"], ["60", "utf32", "4"],
                ["63", "binary", "1"],
            ];
            var charsets = await Charsets.LoadAsync(
                (sql, _) => Task.FromResult(sql == "SELECT VERSION()" ? [[$"10.11.0-{product}"]] : collations),
                TestContext.Current.CancellationToken);
            return new Replica(new MySqlTypes(new TypeModes(new ValueModes()), charsets));
        }

        public bool Accepts(byte[] bytes)
        {
            try
            {
                for (var next = _decoder.Decode(bytes); next is not null; next = _decoder.NextInPayload())
                {
                    if (next.Kind == EventKind.Rows)
                        ReadRows(next);
                }
                return true;
            }
            catch (ConnectorException e)
            {
                Assert.Matches(
                    "^(cannot read )?the binlog event at |^the server recorded at |^the binlog names the collation ",
                    e.Message);
                IsSpoiled |= bytes is [_, _, _, _, (byte)EventType.TransactionPayload, ..];
                return false;
            }
        }

        public void Restore(byte[][] events)
        {
            if (IsSpoiled)
            {
                _decoder.Dispose();
                (_decoder, IsSpoiled) = (new BinlogDecoder("binlog.000002", 4), false);
            }
            Assert.All(events, valid => Assert.True(Accepts(valid)));
        }

        public void Dispose() => _decoder.Dispose();

        private static T Completed<T>(ValueTask<T> task) => task.AsTask().GetAwaiter().GetResult();

        private void ReadRows(BinlogEvent rows)
        {
            if (rows.Table != _table.Map)
            {
                var columns = Completed(types.ColumnsOfAsync(rows.Table, CancellationToken.None)) ?? [];
                var layout = Completed(types.LayoutAsync(columns, CancellationToken.None));
                _table = (rows.Table, layout.Mismatch(rows.Table) is null ? layout : null,
                    [.. columns.Select(types.TypeOf)]);
            }
            for (; _table.Layout?.ReadChange(rows, _change) == true; Rows++)
            {
                foreach (var (i, type) in _table.Types.Index())
                {
                    Write(type, _change.Before, i);
                    Write(type, _change.After, i);
                }
            }
        }

        private void Write(ColumnType type, Row row, int column)
        {
            if (row.Kind(column) != ValueKind.Text)
                return;
            _json.Clear();
            try
            {
                type.Write(row.Text(column), _json);
            }
            catch (FormatException) when (type.Schema.Items is not null)
            {
                return; // the publisher reports a vector of an impossible length
            }
            using var value = JsonDocument.Parse(_json.Since(0));
            if (type.Schema.Name == "io.debezium.data.Json")
                JsonDocument.Parse(value.RootElement.GetString()!).Dispose();
        }
    }
}
