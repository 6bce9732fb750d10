using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Testing;
using ShopEvents;
using Xunit;

public sealed class OrdersTests : IAsyncLifetime
{
    private readonly Payments _payments = new();
    private MillraceBroker _broker = null!;
    private StreamedTable<OrdersRow> _orders = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await MillraceBroker.StartAsync();
        _orders = await _broker.CreateTableAsync<OrdersRow>(Orders.Topic, "id");
    }

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task ARefusedOrderIsRejectedAndTheNextIsCharged()
    {
        await _orders.InsertAsync(new OrdersRow { Id = 1, Status = "placed", Total = 2500.00m });
        await _orders.InsertAsync(new OrdersRow { Id = 2, Status = "draft", Total = 6.50m });
        await _orders.UpdateAsync(new OrdersRow { Id = 2, Status = "placed", Total = 19.90m });

        Assert.Equal(["reject", "acknowledge", "acknowledge"], await HandleAsync(events: 3, _payments.ChargeAsync));

        Assert.Equal(KeyValuePair.Create(2, 19.90m), Assert.Single(_payments.Charged));
    }

    [Fact]
    public async Task AnOrderIsChargedAfterAnOutage()
    {
        await _orders.InsertAsync(new OrdersRow { Id = 1, Status = "placed", Total = 19.90m });

        Assert.Equal(["release"], await HandleAsync(events: 1, (_, _) => throw new IOException("down")));
        Assert.Equal(["acknowledge"], await HandleAsync(events: 1, _payments.ChargeAsync));

        Assert.Equal(19.90m, _payments.Charged[1]);
    }

    /// <summary>Returns the outcomes of the first events. The broker in memory has no HTTP port.</summary>
    private async Task<List<string>> HandleAsync(int events, Func<int, decimal, Task> charge)
    {
        var config = new ConsumerConfig { BootstrapServers = _broker.BootstrapServers, GroupId = "test" };
        using var consumer = new ConsumerBuilder<string, string>(config).Build();
        consumer.Assign(new TopicPartitionOffset(Orders.Topic, 0, Offset.Beginning));
        List<string> outcomes = [];
        while (outcomes.Count < events)
        {
            var change = consumer.Consume(TestContext.Current.CancellationToken).Message.Value;
            outcomes.Add(await new Orders(charge).HandleAsync(JsonNode.Parse(change)));
        }

        return outcomes;
    }
}
