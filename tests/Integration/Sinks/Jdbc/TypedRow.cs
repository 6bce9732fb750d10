namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>A row with the logical types of Kafka Connect and Debezium, and what each means, as JSON with its schema.
/// </summary>
internal static class TypedRow
{
    private const string Time = "io.debezium.time.";
    private const string Data = "io.debezium.data.";
    private const string Connect = "org.apache.kafka.connect.data.";

    private static readonly (string Field, string Schema, string Json)[] Fields =
    [
        ("flag", Of("boolean"), "true"),
        ("tiny", Of("int8"), "-128"),
        ("big", Of("int64"), "9223372036854775807"),
        ("single", Of("float"), "1.1"),
        ("wide", Of("double"), "1.0E-300"),
        ("words", Of("string"), "\"a'b\\\\\\n😀\""),
        ("raw", Of("bytes"), "\"AP8n\""),
        ("price", Of("bytes", Connect + "Decimal", """ "parameters":{"scale":"2","connect.decimal.precision":"30"} """),
            "\"AKtUqYzrHwrS\""), // 123456789012345678.90
        ("ratio", Of("struct", Data + "VariableScaleDecimal",
            """ "fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}] """),
            """{"scale":3,"value":"z8c="}"""), // -12.345
        ("day", Of("int32", Time + "Date"), "-1"),
        ("iso_day", Of("string", Time + "IsoDate"), "\"2024-02-29Z\""),
        ("clock", Of("int64", Time + "MicroTime"), "45296789012"),
        ("zoned_clock", Of("string", Time + "ZonedTime"), "\"10:00:00.5Z\""),
        ("milli", Of("int64", Connect + "Timestamp"), "1700000000123"),
        ("micro", Of("int64", Time + "MicroTimestamp"), "-1"),
        ("nano", Of("int64", Time + "NanoTimestamp"), "1700000000123456000"),
        ("zoned", Of("string", Time + "ZonedTimestamp"), "\"2040-01-01T01:30:00.25+02:00\""),
        ("span", Of("int64", Time + "MicroDuration"), "90000000001"),
        ("born", Of("int32", Time + "Year"), "1999"),
        ("uid", Of("string", Data + "Uuid"), "\"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11\""),
        ("doc", Of("string", Data + "Json"), "\"{\\\"n\\\": 9007199254740993}\""),
        ("markup", Of("string", Data + "Xml"), "\"<a/>\""),
        ("mood", Of("string", Data + "EnumSet", """ "parameters":{"allowed":"a,b"} """), "\"a,b\""),
        ("bits", Of("bytes", Data + "Bits", """ "parameters":{"length":"10"} """), "\"AQI=\""), // 1000000001
        ("place", Of("struct", Data + "geometry.Geometry",
            """ "fields":[{"type":"bytes","field":"wkb"},{"type":"int32","optional":true,"field":"srid"}] """),
            """{"wkb":"AQEAACDmEAAAAAAAAAAA8D8AAAAAAAAAQA==","srid":4326}"""), // PostGIS's POINT(1 2)
        ("list", Of("array", null, """ "items":{"type":"int32","optional":true} """), "[1,null]"),
        ("nothing", Of("int32", null, """ "default":7 """), "null"),
    ];

    /// <param name="added">Whether the row has two more fields, which have defaults.</param>
    public static string Json(bool added = false)
    {
        (string Field, string Schema, string Json)[] fields = !added ? Fields :
        [
            .. Fields, ("status", Of("string", null, """ "default":"it's new" """), "\"set\""),
            ("amount", Of("int32", null, """ "default":5 """), "6"),
        ];
        return Join(fields);
    }

    /// <summary>A row of fields, each given as its name, its type and its JSON with spaces between.</summary>
    /// <remarks>A type in upper case is one of Debezium's times, and a pair of numbers a decimal's sizes.</remarks>
    public static string With(params string[] fields) => Join(fields.Select(field => field.Split(' ', 3)).Select(
        parts => (parts[0], parts[1].Split(',') switch
        {
            ["Date"] => Of("int32", Time + "Date"),
            ["ZonedTime" or "ZonedTimestamp" or "Interval"] => Of("string", Time + parts[1]),
            [[>= 'A' and <= 'Z', ..] name] => Of("int64", Time + name),
            [var digits, var scale] => Of("bytes", Connect + "Decimal",
                $$""" "parameters":{"scale":"{{scale}}","connect.decimal.precision":"{{digits}}"} """),
            [[.. var element, '[', ']']] => Of("array", null, $$""" "items":{{{Of(element)}}} """),
            _ => Of(parts[1]),
        }, parts[2])).ToArray());

    private static string Join((string Field, string Schema, string Json)[] fields)
    {
        var schema = string.Join(',', fields.Select(field => $"{{{field.Schema},\"field\":\"{field.Field}\"}}"));
        var payload = string.Join(',', fields.Select(field => $"\"{field.Field}\":{field.Json}"));
        return $"{{\"schema\":{{\"type\":\"struct\",\"fields\":[{schema}]}},\"payload\":{{{payload}}}}}";
    }

    private static string Of(string type, string? name = null, string? more = null) =>
        $"\"type\":\"{type}\",\"optional\":true" + (name is null ? "" : $",\"name\":\"{name}\"")
        + (more is null ? "" : "," + more);
}
