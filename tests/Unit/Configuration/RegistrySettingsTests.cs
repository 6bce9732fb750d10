using Millrace.Commands.Subjects;
using Millrace.Configuration;

namespace Millrace.Unit.Configuration;

public sealed class RegistrySettingsTests
{
    [Fact]
    public void ConfluentsFileIsUnderstoodOrReported()
    {
        var settings = Read("""
            listeners=http://0.0.0.0:8081
            kafkastore.bootstrap.servers=PLAINTEXT://a:9092, PLAINTEXT://b:9092
            kafkastore.topic=schemas
            kafkastore.topic.replication.factor=3
            avro.compatibility.level=FULL_TRANSITIVE
            mode.mutability=false
            authentication.method=NONE
            debug=false
            mode.mutabilty=true
            """);
        var registry = settings.Registry;
        Assert.Equal(("0.0.0.0:8081", "a:9092,b:9092", "schemas", 3, "FULL_TRANSITIVE", false),
            ($"{registry.Address}", registry.BootstrapServers, registry.Topic, registry.ReplicationFactor,
                registry.Level, registry.IsModeMutable));
        Assert.Contains(settings.Notices, line => line.Contains(":8: debug: no effect"));
        Assert.Contains(settings.Notices, line => line.EndsWith("did you mean mode.mutability?"));
        Assert.Contains(SecurityProfile.Warnings(settings), line => line.Contains("REGISTRY on 0.0.0.0:8081 is open"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("kafkastore.bootstrap.servers=PLAINTEXT://a:9092")]
    [InlineData("resource.extension.class=io.confluent.dekregistry.DekRegistryResourceExtension")]
    public void EverySettingIsKnownAndAcceptedAtItsDefault(string line)
    {
        var defaults = File.ReadAllText(Checkout.File("tests", "Data", "schema-registry-defaults.properties"));
        var settings = Read(defaults + line);

        Assert.Equal(("_schemas", "BACKWARD"), (settings.Registry.Topic, settings.Registry.Level));
        Assert.DoesNotContain(settings.Notices, it => it.Contains("registry has no such") || it.Contains("you mean"));
    }

    [Theory]
    [InlineData("resource.extension.class=com.example.Security", "would not be enforced")]
    [InlineData("schema.validate.fields=true", "is not supported")]
    [InlineData("authentication.method=BASIC", "would not be enforced")]
    [InlineData("ssl.client.authentication=REQUIRED", "would not be enforced")]
    [InlineData("listeners=https://0.0.0.0:8081", "must start with http://")]
    [InlineData("listeners=http://0.0.0.0:8081,http://0.0.0.0:8082", "give one address")]
    [InlineData("schema.compatibility.level=sideways", "backward_transitive")]
    public void WhatCannotWorkIsRefusedWithItsLine(string line, string problem)
    {
        var message = Assert.Throws<UsageException>(() => Read(line)).Message;
        Assert.Contains(".properties:1: ", message);
        Assert.Contains(problem, message);
    }

    [Theory]
    [InlineData("a.json", """{"type":"record","name":"A","fields":[]}""", "AVRO")]
    [InlineData("a.json", """{"type":"object"}""", "JSON")]
    [InlineData("-", """{"oneOf":[]}""", "JSON")]
    [InlineData("-", "// An order.\nmessage A {}", "PROTOBUF")]
    [InlineData("a.json", """{"$schema":"http://json-schema.org/draft-07/schema#",}""", "JSON")]
    [InlineData("a.avsc", """{"type":"object"}""", "AVRO")]
    public void TheCommandRecognisesAFilesFormat(string path, string text, string type) =>
        Assert.Equal(type, SchemaFile.TypeOf(path, text));

    private static ServerSettings Read(string text)
    {
        var (path, report) = (Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid()}.properties"), new SettingsReport());
        File.WriteAllText(path, text);
        var given = RegistryFile.Read(path, report);
        File.Delete(path);
        return ServerSettings.Of(given, [], report);
    }
}
