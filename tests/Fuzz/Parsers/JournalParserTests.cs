using System.Globalization;
using System.Text;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Fuzz.Parsers;

/// <summary>A mutated frame fails its seal, and its body is decoded or refused in bounded memory.</summary>
public sealed class JournalParserTests : IEntryVisitor
{
    private const int MaxBlobBytes = 64 << 10;

    private static readonly int Inputs =
        Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full" ? 1_000_000 : 20_000;

    private static readonly int Seed =
        int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture);

    [Fact]
    public void MutatedBodiesDoNoHarm()
    {
        byte[][] corpus =
        [
            Body("1", "2", "null", "\"12:0034\"", "\"13:0001\""),
            Body("\"same a same\"", "\"same b same\"", "\"same\""),
            Body(new string('7', EntryOutput.MaxInlineBytes)),
        ];
        var accepted = new ParserTarget(corpus, Decode, MaxAllocated: 2 * MaxBlobBytes).Run(Seed, Inputs);
        Assert.InRange(accepted, 1, Inputs - 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NoMutatedRecordIsAuthentic(bool followsRows)
    {
        using var seal = new FrameSeal("secret", "shop-journal");
        var record = seal.Seal(new FrameHeader(FrameKind.Commit, 7, 1, 7, 2), Body("1"), followsRows).ToArray();
        using var otherTopic = new FrameSeal("secret", "other-journal");
        Assert.Null(otherTopic.Open(record, default));
        new ParserTarget([record], input =>
        {
            Assert.Equal(input.SequenceEqual(record), seal.Open(input, default) is not null);
            return true;
        }, MaxAllocated: 32 << 10).Run(Seed, Inputs);
    }

    void IEntryVisitor.Change(in DecodedChange change) => Assert.NotNull(change.Headers);

    void IEntryVisitor.Row(in DecodedRow row)
    {
        for (var cells = row.Key; !cells.IsEmpty;)
            Assert.InRange(Cell.Take(ref cells).Text.Length, 0, row.Key.Length);
    }

    void IEntryVisitor.Boundary(long number, string topic, bool isEnd, byte[] stored) => Assert.NotNull(stored);

    void IEntryVisitor.Note(byte[] note) => Assert.NotNull(note);

    void IEntryVisitor.Checkpoint(byte[] facts, byte[] state) => Assert.NotNull(state);

    void IEntryVisitor.Commit(byte[] position, long currentAtMs) => Assert.NotNull(position);

    private static byte[] Body(params string[] values)
    {
        var bodies = new List<byte>();
        var encoder = new JournalEncoder(0, (_, body) => bodies.AddRange(body));
        encoder.Checkpoint("{}"u8, "{}"u8);
        encoder.Note("{}"u8);
        foreach (var (index, value) in values.Index())
        {
            var json = Encoding.UTF8.GetBytes("{\"schema\":{},\"payload\":{\"after\":{\"v\":" + value + "},\"op\":1}}");
            encoder.Change(new("a.b", "a", "b"), default, json, [new("h", [(byte)index])], isMigration: false);
            encoder.Boundary("a.transaction", isEnd: index % 2 == 1, [1, 2, (byte)index]);
            var key = new JsonOutput();
            Cell.Write(CellKind.Digits, Encoding.UTF8.GetBytes($"{index}"), key);
            encoder.Row(new(new("a.b", "a", "b"), [.. "{}"u8], [.. "{}"u8], ["int4(-1)"], [""]), key.Written,
                origin: [1, 2, (byte)index], value: key.Written, headers: []);
            encoder.Commit(Encoding.UTF8.GetBytes($"{{\"lsn\":{index}}}"), index);
        }
        return [.. bodies];
    }

    private bool Decode(byte[] input)
    {
        try
        {
            new JournalDecoder(DecodedChanges.All, MaxBlobBytes).Read(input, this);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }
}
