using System.Text.Json;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Redis;

/// <summary>Checks a document for Redis's JSON type, which parses it and keeps numbers in 64 bits.</summary>
internal static class RedisJson
{
    private static readonly DataType Number = new(LogicalKind.Float) { Bits = 64, Label = "a number in Redis's JSON" };

    /// <summary>Returns the document.</summary>
    /// <exception cref="SinkRecordException">It is not JSON.</exception>
    /// <exception cref="ConversionException">Redis would round one of its numbers.</exception>
    public static ReadOnlyMemory<byte> Checked(ReadOnlyMemory<byte> json, SinkRecord record, Loss allowed)
    {
        try
        {
            CheckNumbers(Value.OfJson(json), field: null, allowed);
            return json;
        }
        catch (JsonException)
        {
            throw new SinkRecordException("redis.type=JSON needs a struct or JSON text as the value", null, record);
        }
    }

    private static void CheckNumbers(Value value, string? field, Loss allowed)
    {
        if (value.Kind == DataKind.Number)
            Fit.Require(DataType.Of(null), value, Number, allowed, field);
        foreach (var item in value.Kind == DataKind.Array ? value.Items : [])
            CheckNumbers(item, field, allowed);
        foreach (var (name, member) in value.Kind == DataKind.Map ? value.Entries : [])
            CheckNumbers(member, field ?? name.Text, allowed);
    }
}
