using System.Text;
using System.Text.Json.Nodes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Schemas;

/// <summary>A converter that knows a record's shape gives the answer of a new one, which uses .NET's parser.</summary>
public sealed class CompactJsonTests
{
    private const string Usual =
        """{"i":1,"l":-2,"s":"a","d":0.5,"b":true,"y":"AQ==","in":{"n":7,"t":"é\"x"},"q\"":"z"}""";

    private static readonly Schema Row = Schema.Struct("row", null,
        new("i", Schema.Int16), new("l", Schema.Int64.AsOptional()),
        new("s", Schema.String with { Optional = true, Default = "\"none\"" }), new("d", Schema.Double),
        new("b", Schema.Boolean), new("y", Schema.Bytes),
        new("in", Schema.Struct("in", null, new("n", Schema.Int32), new("t", Schema.String)).AsOptional()),
        new("q\"", Schema.String));

    private static readonly string[] Texts =
    [
        "", "null", "nul", "0", "-0", "-", "01", "-01", "1.0", "1e2", "32767", "32768", "-32768", "-32769",
        "9223372036854775807", "9223372036854775808", "-9223372036854775808", "18446744073709551617", "false", "\"\"",
        "\"NaN\"", "\\u0041", "\\ud800", "\\", "\"", "\t", " ", ",", "}", "{}", "[]", "[1]", ",\"i\":3",
    ];

    [Theory]
    [InlineData("\"q")]
    [InlineData(" \"\\u0071")]
    public void MembersInTheirOrderNeedNoGeneralParser(string spelling)
    {
        var json = Usual.Replace("\"q", spelling, StringComparison.Ordinal);
        var read = CompactJson.Of(Row, replaceNull: false, []).Read(Encoding.UTF8.GetBytes(json));
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Usual), JsonNode.Parse($"{read}")));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void EveryEditOfARecordIsReadOrRefusedAlike(bool withSchemas, bool replaceNull)
    {
        var start = Encoding.UTF8.GetBytes(withSchemas ? $"{{\"schema\":{Row},\"payload\":" : "");
        var end = withSchemas ? "}"u8.ToArray() : [];
        var usual = Encoding.UTF8.GetBytes(Usual);
        var trained = new JsonRecords(withSchemas, replaceNull);
        var buffers = new BatchBuffers();
        foreach (var edited in Edits(usual))
        {
            trained.Read([.. start, .. usual, .. end]);
            trained.Read([.. start, .. usual, .. end]);
            byte[] record = [.. start, .. edited, .. end];
            var expected = Outcome(() => new JsonRecords(withSchemas, replaceNull).Read(record));
            var actual = Outcome(() =>
                withSchemas ? trained.Read(trained.PrefixOf(record)!, record[start.Length..]) : trained.Read(record));
            Assert.True(expected == actual, $"{Encoding.UTF8.GetString(edited)}: {expected} or {actual}");

            trained.Read([.. start, .. usual, .. end]);
            trained.Read([.. start, .. usual, .. end]);
            var memory = buffers.Allocate(record.Length);
            record.CopyTo(memory);
            var inBuffer = Outcome(() => trained.Read(null, memory));
            Assert.True(expected == inBuffer, $"{Encoding.UTF8.GetString(edited)}: {expected} or {inBuffer}");
            BatchBuffer.Of(memory)!.Release();
        }
    }

    /// <summary>Replaces each byte and each value with each text.</summary>
    private static IEnumerable<byte[]> Edits(byte[] json)
    {
        for (var at = 1; at < json.Length; at++)
        {
            var length = json[at - 1] == ':' ? json.AsSpan(at).IndexOfAny(",}"u8) : 1;
            foreach (var text in Texts)
                yield return [.. json[..at], .. Encoding.UTF8.GetBytes(text), .. json[(at + length)..]];
        }
    }

    private static (string Schema, Value Value) Outcome(Func<(Schema? Schema, Value Value)> read)
    {
        try
        {
            var (schema, value) = read();
            return ($"{schema}", value);
        }
        catch (FormatException)
        {
            return ("refused", default);
        }
    }
}
