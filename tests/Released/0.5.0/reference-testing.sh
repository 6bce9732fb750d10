#!/usr/bin/env bash
# The page reference/testing. The project takes the version of the package that is tested.
# Needs: dotnet
source "$(dirname "$0")/files/common.bash"

export HOME=$USER_HOME # has NuGet's settings and cache
export UseSharedCompilation=false RunAnalyzers=false MSBUILDDISABLENODEREUSE=1 DOTNET_NOLOGO=1
read -ra options <<< "$PACK_OPTIONS"
dotnet pack "$CHECKOUT/src/Testing" --output packages "${options[@]}" >&2
package=$(basename packages/Millrace.Testing.*.nupkg .nupkg)

# The user's cache is only read, so that no later run finds this package there.
export RestoreFallbackFolders=${NUGET_PACKAGES:-$HOME/.nuget/packages}
export NUGET_PACKAGES=$PWD/restored

cat > Orders.Tests.csproj <<XML
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
    <RestoreAdditionalProjectSources>packages</RestoreAdditionalProjectSources>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Confluent.Kafka" Version="2.16.0" />
    <PackageReference Include="Millrace.Testing" Version="${package#Millrace.Testing.}" />
    <PackageReference Include="xunit.v3.mtp-v2" Version="4.0.2" />
  </ItemGroup>
</Project>
XML
cat > OrdersTests.cs <<'CSHARP'
using Confluent.Kafka;
using Millrace.Protocol.Messages;
using Millrace.Testing;
using Xunit;

public sealed class OrdersTests : IAsyncLifetime
{
    private MillraceBroker _broker = null!;

    public async ValueTask InitializeAsync() => _broker = await MillraceBroker.StartAsync();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task ConsumerReceivesTheOrder()
    {
        await PlaceOrder("tea");
        Assert.Equal(["tea"], ReadOrders());
    }

    [Fact]
    public async Task OrderIsStoredOnceIfTheResponseIsLost()
    {
        _broker.Next(ApiKey.Produce).LosesItsAnswer();
        await PlaceOrder("tea");
        Assert.Equal(["tea"], ReadOrders());
    }

    [Fact]
    public async Task UnauthorizedProducerGetsAnError()
    {
        _broker.Every(ApiKey.Produce).FailsWith(ErrorCode.TopicAuthorizationFailed);
        var refused = await Assert.ThrowsAsync<ProduceException<Null, string>>(() => PlaceOrder("tea"));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Error.Code);
    }

    // The methods below stand in for your application.
    private async Task PlaceOrder(string item)
    {
        var config = new ProducerConfig { BootstrapServers = _broker.BootstrapServers, EnableIdempotence = true };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        await producer.ProduceAsync("orders", new() { Value = item });
    }

    private List<string> ReadOrders()
    {
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig
        {
            BootstrapServers = _broker.BootstrapServers,
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnablePartitionEof = true,
        }).Build();
        consumer.Subscribe("orders");
        var items = new List<string>();
        while (consumer.Consume() is { IsPartitionEOF: false } record)
            items.Add(record.Message.Value);
        consumer.Close();
        return items;
    }
}
CSHARP
run dotnet run
grep -oE 'Total: [0-9]+, Errors: [0-9]+, Failed: [0-9]+, Skipped: [0-9]+' "$OUTPUT"
