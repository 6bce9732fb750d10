using static Millrace.Integration.Exactness.Family;

namespace Millrace.Integration.Exactness;

/// <summary>BSON's types, with their values in extended JSON. The copy tests have the deprecated ones.</summary>
internal static class MongoColumns
{
    public static IReadOnlyList<ColumnCase> All { get; } =
    [
        Of("bool", "boolean", Family.Boolean, "true", "false"),
        Of("int", "integer", Integer, "-2147483648", "2147483647"),
        Of("long", "bigint", Integer, "NumberLong('-9223372036854775808')", "NumberLong('9223372036854775807')",
            "NumberLong('9007199254740993')", "NumberLong(1)"),
        Of("double", "double precision", Family.Double, "1.7976931348623157e308", "5e-324", "0.30000000000000004",
            "NaN", "-Infinity", "2.0"),
        Of("decimal", "numeric", Family.Decimal, "NumberDecimal('-9999999999999999999999999999999999')",
            "NumberDecimal('1E-40')", "NumberDecimal('1.2E+3')", "NumberDecimal('NaN')"),
        Of("string", "text", Text, "'1200'", "''", "'NULL'", """ "a\t\\N'\"😀 " """),
        Of("objectId", "text", Text, "ObjectId('0123456789abcdef01234567')"),
        Of("binData", "bytea", Bytes, "HexData(0, '00ff5c')", "HexData(0, '')"),
        Of("date", "timestamptz", Time, "ISODate('1969-12-31T23:59:59.999Z')", "ISODate('0001-01-01T00:00:00Z')",
            "ISODate('9999-12-31T23:59:59.999Z')", "{$date: {$numberLong: '253402387200000'}}"),
        Of("timestamp", "timestamptz", Time, "Timestamp(4294967295, 0)", "Timestamp(1, 2)")
            with { MayHaveNoType = true },
        Of("uuid", "bytea", Bytes, "HexData(4, '0123456789abcdef0123456789abcdef')") with { MayHaveNoType = true },
        Of("regex", "jsonb", Members, "/a.b/i"),
        Of("javascript", "text", Text, "{$code: 'f()'}"),
        Of("object", "jsonb", Document, "{a: 1, b: {c: 'é', d: [0.5, null]}}", "{a: 2, b: {c: 'e', d: [1.5]}}"),
        Of("int[]", "integer[]", Integer, "[-2147483648, null]", "[]"),
        Of("string[]", "text[]", Text, "['NULL', null, 'a,\"b']", "['plain']"),
    ];

    private static ColumnCase Of(string type, string sqlType, Family family, params string[] values) =>
        new(type, family, values) { SqlType = sqlType };
}
