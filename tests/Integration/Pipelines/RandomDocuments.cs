using MongoDB.Bson;

namespace Millrace.Integration.Pipelines;

/// <summary>Documents with awkward names and ids. A field mostly has its usual type, and sometimes another.</summary>
internal sealed class RandomDocuments(Random random)
{
    private const int NumberTypes = 4;
    private const int Types = 12;

    public static readonly string[] PlainNames = ["id", "__v", .. Enumerable.Range(0, 22).Select(i => $"f{i}")];

    public static readonly BsonValue[] Ids =
    [
        5, "5", "\"5\"", "05", 5.5, "5.5", long.MaxValue, new BsonDecimal128(7.10m), "a", "A", "a ", "", "a\0", true,
        "true", BsonNull.Value, "null", ObjectId.Parse(new string('a', 24)), new string('a', 24), new BsonDateTime(5),
        new BsonBinaryData([5]), new BsonDocument { ["a"] = 1, ["b"] = 2 }, new BsonDocument { ["b"] = 2, ["a"] = 1 },
        new string('k', 3000), new string('k', 3001), .. Enumerable.Range(100, 25).Select(id => new BsonInt32(id)),
    ];

    private static readonly string[] Names =
    [
        .. PlainNames, "name", "Name", "_ID", "_document", "__deleted", "op", "source", "after", "", "a.b", "$price",
        "x ", "e", "é", "😀", "q\"'`;?@\\", "new\nline", "xmin", "DB_ROW_ID", new('n', 70), new('n', 71),
    ];

    public BsonDocument Next(BsonValue id, double changeRate)
    {
        var document = new BsonDocument("_id", id);
        foreach (var (index, name) in Names.Index().Where(_ => random.Next(3) == 0).OrderBy(_ => random.Next()))
        {
            var otherType = random.Next(index < NumberTypes ? NumberTypes : Types);
            document[name] = ValueOf(random.NextDouble() < changeRate ? otherType : index % Types, changeRate, 0);
        }
        return document;
    }

    private BsonValue ValueOf(int type, double extremeRate, int depth) => type switch
    {
        0 => random.Next(int.MinValue, int.MaxValue),
        1 => OneOf(3L, 1L << 60, long.MinValue, random.NextInt64()),
        2 when random.NextDouble() < extremeRate =>
            OneOf(double.NaN, double.NegativeInfinity, double.MaxValue, double.Epsilon, -0.0),
        2 => OneOf(10.0, 0.1 + 0.2, random.NextDouble() * Math.Pow(10, random.Next(-20, 20))),
        3 when random.NextDouble() < extremeRate => Decimal128.Parse(OneOf("NaN", "1E+6000", "1E-40").AsString),
        3 => Decimal128.Parse(OneOf("1.50", "1E+3", "1234567890.123456789012345678901234").AsString),
        4 => OneOf("01067", "7", "true", "", "NaN", "2024-01-01", "{\"a\": 1}", "é😀'\\\n", "a\0b"),
        5 => random.Next(2) == 0,
        6 => new BsonDateTime(random.NextDouble() < extremeRate ? 1L << 50 : random.NextInt64(-1L << 42, 1L << 42)),
        7 => new BsonBinaryData([.. Enumerable.Range(0, random.Next(90)).Select(_ => (byte)random.Next(256))]),
        8 when depth < 3 => new BsonArray(
            Enumerable.Range(0, random.Next(4)).Select(_ => ValueOf(random.Next(Types), extremeRate, depth + 1))),
        9 when depth < 3 => new BsonDocument
        {
            ["z"] = ValueOf(random.Next(Types), extremeRate, depth + 1),
            [Names[random.Next(Names.Length)]] = 1,
        },
        10 => ObjectId.Parse(random.GetHexString(24)),
        _ => OneOf(BsonNull.Value, BsonMinKey.Value, new BsonTimestamp(7, 3), new BsonRegularExpression("a.", "i"),
            new BsonJavaScript("f()"), new BsonDocument(), new BsonDocument("$own", 1)),
    };

    private BsonValue OneOf(params BsonValue[] values) => values[random.Next(values.Length)];
}
