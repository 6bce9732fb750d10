using Millrace.Connect.Config;
using Millrace.Connect.MySql;
using Millrace.Connect.MySql.Config;

namespace Millrace.Unit.MySql;

/// <summary>The JDBC drivers' properties below database. and driver.</summary>
public sealed class DriverPropertiesTests
{
    [Theory]
    [InlineData("mysql", "database.")]
    [InlineData("mysql", "driver.")]
    [InlineData("mariadb", "database.")]
    public void EveryPropertyIsAcceptedAtItsDefault(string driver, string prefix)
    {
        var lines = File.ReadAllLines(Checkout.File("tests", "Data", "jdbc-drivers", $"{driver}.properties"))[1..];
        var config = Validate([.. lines.Select(line => prefix + line).Where(line => line != "database.user=")]);

        Assert.True(lines.Length > 80);
        Assert.Equal("preferred", ServerList.Of(config)[0].SslMode);
        Assert.Empty(DriverProperties.SessionStatements(config));
        Assert.Contains($"{prefix}tinyInt1isBit", Assert.Single(config.Ignored), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("preferred", "database.useSSL=false", "database.requireSSL=true", "database.useUnicode=true")]
    [InlineData("required", "database.useSSL=true", "database.requireSSL=true")]
    [InlineData("verify_ca", "driver.verifyServerCertificate=true", "driver.requireSSL=true")]
    [InlineData("verify_identity", "database.sslMode=VERIFY_IDENTITY", "database.ssl.mode=disabled")]
    [InlineData("verify_identity", "driver.sslMode=verify-full")]
    [InlineData("required", "database.sslMode=DISABLED", "database.ssl.mode=trust")]
    public void StricterModeOfTlsWins(string expected, params string[] properties) =>
        Assert.Equal(expected, ServerList.Of(Validate(properties))[0].SslMode);

    [Fact]
    public void StoresVersionsAndSessionSettingsApply()
    {
        var config = Validate("database.trustCertificateKeyStoreUrl=file:/etc/ca.p12", "driver.trustStorePassword=/a b",
            "database.enabledTLSProtocols=TLSv1.1,TLSv1.3", "database.forceConnectionTimeZoneToSession=true",
            "database.connectionTimeZone=GMT+8", "driver.sessionVariables=a=';';b=2",
            "driver.clientCertificateKeyStoreUrl=file:///etc/my%20key.p12",
            "database.initial.statements=SET @a = ';;'; USE d;");

        var server = ServerList.Of(config)[0];
        Assert.Equal(("/etc/ca.p12", "/a b"), (server.Truststore, server.TruststorePassword));
        Assert.Equal("/etc/my key.p12", server.Keystore);
        Assert.Equal(["TLSv1.3"], server.TlsVersions);
        Assert.Equal(["SET time_zone = '+8:00'", "SET a=';',b=2", "SET @a = ';'", "USE d"],
            DriverProperties.SessionStatements(config).Select(it => it.Sql));
    }

    [Theory]
    [InlineData("database.socksProxyHost=proxy")]
    [InlineData("driver.maxRows=10")]
    [InlineData("database.tlsVersions=TLSv1.1")]
    [InlineData("database.sslMode=strict")]
    [InlineData("database.useSLL=true")]
    [InlineData("binlog.start.time=2025-03-01T08:00:00")]
    [InlineData("binlog.start.time=2025-03-01T08:00:00Z")]
    public void WhatCannotTakeEffectIsRefusedByName(string property) => Assert.Contains(property.Split('=')[0],
        Assert.Throws<ConfigException>(() => Validate(property)).Message, StringComparison.Ordinal);

    private static ConnectorConfig Validate(params string[] properties) => MySqlPlugin.ForMySql().Validate(
        properties.Concat(["topic.prefix=p", "database.hostname=127.0.0.1", "database.user=u"])
            .Select(property => property.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]));
}
