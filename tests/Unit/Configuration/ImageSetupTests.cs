using Millrace.Configuration;

namespace Millrace.Unit.Configuration;

/// <summary>Set-ups from the common images and from Strimzi, with names from their scripts and docs.</summary>
public sealed class ImageSetupTests : IDisposable
{
    private const string Providers = "org.apache.kafka.common.config.provider.";

    private readonly SettingsFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("KAFKA_TLS_CLIENT_AUTH")]
    [InlineData("KAFKA_TLS_CLIENT_AUTH_FILE")]
    [InlineData("KAFKA_TLS_INTER_BROKER_CLIENT_AUTH")]
    [InlineData("KAFKA_CFG_TLS_CLIENT_AUTH")]
    [InlineData("KAFKA_TLS_TYPE")]
    [InlineData("KAFKA_TLS_TRUSTSTORE_FILE")]
    [InlineData("KAFKA_CERTIFICATE_PASSWORD")]
    [InlineData("KAFKA_CLIENT_USERS")]
    [InlineData("KAFKA_CLIENT_PASSWORDS_FILE")]
    [InlineData("KAFKA_INTER_BROKER_USER")]
    [InlineData("KAFKA_CONTROLLER_PASSWORD")]
    [InlineData("KAFKA_CFG_SASL_ENABLED_MECHANISMS_FILE")]
    public void ASecurityVariableOfBitnamiStopsTheStartByName(string variable)
    {
        var refusal = _folder.Refusal(() => _folder.Server("", variables: $"{variable}=hunter2"));

        Assert.StartsWith($"{variable}: ", refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void AVariableThatAsksForNothingIsHarmless() =>
        Assert.NotEmpty(_folder.Server("", variables: ["KAFKA_TLS_CLIENT_AUTH=none", "KAFKA_CLIENT_USERS="]).Listeners);

    [Fact]
    public void TheFilesThatApachesImageNamesAreInItsFolderOfSecrets()
    {
        var settings = _folder.Server("", variables: "KAFKA_SSL_KEYSTORE_FILENAME=node.p12");
        var refusal = _folder.Refusal(() => _folder.Server("", variables: "KAFKA_SSL_KEY_CREDENTIALS=absent"));

        Assert.Equal("/etc/kafka/secrets/node.p12", settings.Broker.Text("ssl.keystore.location"));
        Assert.Matches("^KAFKA_SSL_KEY_CREDENTIALS: .*/etc/kafka/secrets/absent", refusal);
    }

    [Theory]
    [InlineData("FileConfigProvider", "FOLDER/zones:first")]
    [InlineData("DirectoryConfigProvider", "FOLDER:zone")]
    public void ADeclaredProviderResolvesUnderAnyName(string type, string reference)
    {
        _folder.Write("zones", "first=north");
        _folder.Write("zone", "north\n");
        reference = $"${{own:{reference.Replace("FOLDER", _folder.Path, StringComparison.Ordinal)}}}";

        var settings = _folder.Server($"""
            config.providers=own,vars
            config.providers.own.class={Providers}{type}
            config.providers.vars.class={Providers}EnvVarConfigProvider
            sql.state.dir={reference}
            connectors.shop.topic.prefix={reference}
            connectors.shop.database.hostname=db
            connectors.shop.database.user=${"{"}vars:PATH{"}"}
            connectors.shop.database.dbname=shop
            """);

        Assert.Equal("north", settings.Broker.Text("sql.state.dir"));
        Assert.Equal("north", settings.Connectors[0].All["topic.prefix"]);
        Assert.Equal(Environment.GetEnvironmentVariable("PATH"), settings.Connectors[0].All["database.user"]);
    }

    [Fact]
    public void AProviderOfAConnectorsFileIsNotPassedToTheConnector()
    {
        var file = _folder.Write("shop.properties", $"""
            config.providers=vars
            config.providers.vars.class={Providers}EnvVarConfigProvider
            database.user=${"{"}vars:PATH{"}"}
            """);

        var properties = new GivenProperties().WithConnectorFile(file);

        Assert.Equal(
            KeyValuePair.Create("database.user", Environment.GetEnvironmentVariable("PATH")!),
            Assert.Single(properties));
    }

    [Fact]
    public void AProviderThatIsAJavaPluginIsRefusedByName() => Assert.Contains(
        "broker.rack: the provider secrets is not supported", _folder.Refusal(() => _folder.Server("""
            config.providers=secrets
            config.providers.secrets.class=io.strimzi.kafka.KubernetesSecretConfigProvider
            broker.rack=${secrets:kafka/zones:first}
            """)), StringComparison.Ordinal);

    [Fact]
    public void AControllerMayNameTheListenerBetweenBrokers() => Assert.False(_folder.Server("""
        node.id=1
        process.roles=controller
        listeners=CONTROLLER://127.0.0.1:19093
        controller.listener.names=CONTROLLER
        controller.quorum.voters=1@127.0.0.1:19093
        inter.broker.listener.name=PLAINTEXT
        """).Cluster!.IsBroker);
}
