using System.Text.Json.Nodes;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>Two records with a schema that has every type: one with values, one with nulls and empty lists.</summary>
internal static class AllTypes
{
    /// <summary>The rows as Python shows them.</summary>
    public const string Expected = """
        [{"id":1,"big":9007199254740993,"yes":true,"real":1.5,"raw":"00ff","price":"-1.23","wide":"-0.00123",
          "day":"1969-12-31","time":"01:00:00.000001","local":"2023-11-14 22:13:20.000001",
          "instant":"2023-11-14 22:13:20.500000+00:00","items":[{"tags":["é",null]},null,{"tags":[]}],"map":MAP},
         {"id":2,"big":null,"yes":null,"real":null,"raw":null,"price":null,"wide":null,"day":null,"time":null,
          "local":null,"instant":null,"items":[],"map":null}]
        """;

    private const string Schema = """
        {"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"big","type":"int64"},
        {"field":"yes","type":"boolean"},{"field":"real","type":"double"},{"field":"raw","type":"bytes"},
        {"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal",
         "parameters":{"scale":"2","connect.decimal.precision":"9"}},
        {"field":"wide","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"5"}},
        {"field":"day","type":"int32","name":"io.debezium.time.Date"},
        {"field":"time","type":"int64","name":"io.debezium.time.MicroTime"},
        {"field":"local","type":"int64","name":"io.debezium.time.MicroTimestamp"},
        {"field":"instant","type":"string","name":"io.debezium.time.ZonedTimestamp"},
        {"field":"items","type":"array","items":{"type":"struct","fields":[
          {"field":"tags","type":"array","items":{"type":"string"}}]}},
        {"field":"map","type":"map","keys":{"type":"string"},"values":{"type":"int64"}}]}
        """;

    public static string[] Records { get; } =
    [
        With("""
            {"id":1,"big":9007199254740993,"yes":true,"real":1.5,"raw":"AP8=","price":"hQ==","wide":"hQ==","day":-1,
            "time":3600000001,"local":1700000000000001,"instant":"2023-11-14T23:13:20.5+01:00",
            "items":[{"tags":["é",null]},null,{"tags":[]}],"map":{"k":7}}
            """),
        With("""{"id":2,"items":[]}"""),
    ];

    public static string[] Documents { get; } =
    [
        "transforms=flat", "transforms.flat.type=io.debezium.connector.mongodb.transforms.ExtractNewDocumentState",
    ];

    /// <summary>A record of the schema.</summary>
    public static string With(string payload) => $$"""
        {"schema":{{Schema.Replace("\"type\"", "\"optional\":true,\"type\"", StringComparison.Ordinal)}},
        "payload":{{payload}}}
        """;

    /// <summary>A record whose fields are given as name:type=value, where a type may be one of Debezium's times.
    /// </summary>
    public static string Typed(params string[] fields)
    {
        var (schemas, payload) = (new JsonArray(), new JsonObject());
        foreach (var parts in fields.Select(field => field.Split([':', '='], 3)))
        {
            payload[parts[0]] = JsonNode.Parse(parts[2]);
            var schema = new JsonObject { ["field"] = parts[0], ["optional"] = true, ["type"] = parts[1] };
            if (char.IsUpper(parts[1][0]))
            {
                schema["name"] = $"io.debezium.time.{parts[1]}";
                schema["type"] = parts[2][0] == '"' ? "string" : parts[1] == "Date" ? "int32" : "int64";
            }
            schemas.Add(schema);
        }
        var root = new JsonObject { ["type"] = "struct", ["fields"] = schemas };
        return new JsonObject { ["schema"] = root, ["payload"] = payload }.ToJsonString();
    }

    /// <summary>An event of MongoDB without its schema, for the transform of <see cref="Documents"/>.</summary>
    public static string Document(string json) => new JsonObject
    {
        ["after"] = json,
        ["updateDescription"] = null,
        ["source"] = new JsonObject { ["collection"] = "c" },
        ["op"] = "c",
    }.ToJsonString();

    /// <param name="map">How the reader shows the map.</param>
    public static void AreIn(IEnumerable<JsonNode> rows, string map) => Assert.Equal(
        JsonNode.Parse(Expected.Replace("MAP", map, StringComparison.Ordinal))!.AsArray()
            .Select(r => r!.ToJsonString()),
        rows.OrderBy(row => (int)row["id"]!).Select(row => row.ToJsonString()));
}
