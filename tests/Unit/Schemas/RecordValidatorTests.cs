using Millrace.Protocol.Records;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Validation;
using Millrace.Shared;

namespace Millrace.Unit.Schemas;

public sealed class RecordValidatorTests
{
    [Fact]
    public async Task WithoutItsRegistryABatchIsNeitherAcceptedNorRefused()
    {
        var validator = new RecordValidator(() => null) { Timeout = TimeSpan.FromMilliseconds(1) };
        var (check, loaded) = (validator.Begin("t", new(null, SubjectStrategy.TopicName)), new TaskCompletionSource());
        using var batch = new RecordBatchBuilder();
        batch.Append(1, [], [0, 0, 0, 0, 1, 2]);

        Assert.Null(check.Run(batch.Appended));
        Assert.True(check.NeedsSchemas);
        check.Load(loaded.SetResult);
        await loaded.Task;

        Assert.Contains("the schema registry is unavailable", check.Outage);
    }

    [Theory]
    [InlineData(SchemaFormat.Avro, """{"type":"map","values":["null","string"]}""", "02026102026200")]
    [InlineData(SchemaFormat.Protobuf, "message M { required string s = 1; optional M m = 2; }", "0a016112020a00")]
    [InlineData(SchemaFormat.Json, """{"additionalProperties":{"oneOf":[{"type":"null"},{"enum":["b"]}]}}""",
        "7b2261223a2262227d")]
    public void AValidValueAllocatesNothing(SchemaFormat format, string text, string hex)
    {
        var (schema, value) = (ParsedSchema.Parse(format, text), Convert.FromHexString(hex));
        Assert.Null(schema.Validate(value));

        const int Limit = 8 * 1000; // An object takes 24 bytes.
        var allocated = Allocations.Of(() =>
        {
            for (var i = 0; i < 1000; i++)
                _ = schema.Validate(value);
        }, Limit);

        Assert.InRange(allocated, 0, Limit);
    }
}
