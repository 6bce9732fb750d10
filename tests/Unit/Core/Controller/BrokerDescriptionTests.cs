using Millrace.Base.Config;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Controller.Resources;

namespace Millrace.Unit.Core.Controller;

/// <summary>A broker's settings in DescribeConfigs. The expected forms are those that Kafka 4.4 returns.</summary>
public sealed class BrokerDescriptionTests
{
    private static readonly BrokerSettings Settings = new([new("node.id", "7"), new("log.retention.hours", "24")])
    {
        WithoutEffect = new Dictionary<string, string> { ["num.io.threads"] = "6", ["broker.rack"] = "r1" },
    };

    private static readonly BrokerDescription Description = new(Settings, new (string Broker, string Name)[]
    {
        ("", "num.io.threads"), ("7", "log.cleaner.threads"), ("7", "leader.replication.throttled.rate"),
        ("7", "listener.name.plaintext.max.connection.creation.rate"), ("7", "my.plugin"), ("7", "log.retention.ms"),
    }.Aggregate(ConfigsImage.Empty, (image, set) =>
        image.Replay(ConfigsImage.Record(ConfigResource.Broker, set.Broker, set.Name, "9"))));

    [Theory]
    [InlineData("num.io.threads", "Int 9 DynamicDefaultBroker: 9 6 8")]
    [InlineData("log.cleaner.threads", "Int 9 DynamicBroker: 9 1")]
    [InlineData("leader.replication.throttled.rate", "Long 9 DynamicBroker: 9")]
    [InlineData("listener.name.plaintext.max.connection.creation.rate", "Int 9 DynamicBroker: 9 2147483647")]
    [InlineData("log.retention.ms", "Long 9 DynamicBroker: 9 24 168")]
    [InlineData("my.plugin", "Unknown 9 DynamicBroker: 9")]
    [InlineData("broker.rack", "String r1 StaticBroker: r1")]
    [InlineData("broker.id", "Int 7 StaticBroker: 7 1")]
    [InlineData("queued.max.requests", "Int 500 Default: 500")]
    [InlineData("socket.listen.backlog.size", "Int 1024 Default: 1024")]
    [InlineData("ssl.keystore.password", "Password  Default: ")]
    public void ASettingHasItsTypeValueSourceAndSynonyms(string name, string expected)
    {
        var (config, _, synonyms) = Description.OfThisBroker(name.Equals).Single();

        Assert.Equal(expected, $"{config.Definition.Type} {config.Value} {config.Source}: "
            + string.Join(' ', synonyms.Select(synonym => synonym.Value)));
    }

    [Fact]
    public void TheClusterDefaultHasOnlyWhatWasSetForAllBrokers() => Assert.Equal(
        ("num.io.threads", "9", ConfigSource.DynamicDefaultBroker),
        Description.OfAllBrokers(_ => true).Single().Synonyms.Single());

    [Fact]
    public void EverySettingOfKafkaHasADefinition() => Assert.All(
        File.ReadAllLines(Checkout.File("tests", "Data", "kafka-4.4-broker-settings.txt")),
        name => Assert.NotNull(BrokerConfigs.Find(name) ?? KafkaConfigs.Find(name)));

    [Theory]
    [InlineData("num.io.threads", "9", true)]
    [InlineData("num.io.threads", "many", false)]
    [InlineData("authorizer.class.name", "x", false)]
    public void ASettingWithoutEffectIsAlteredByKafkasRules(string name, string value, bool isAccepted) =>
        Assert.Equal(isAccepted, new BrokerResource(Settings, isCluster: false).WhatIsWrong(name, value) is null);
}
