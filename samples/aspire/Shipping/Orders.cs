using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Confluent.Kafka;

/// <summary>Keeps each order's status in memory, so it reads the table's topic from the beginning.</summary>
sealed class Orders(IConfiguration configuration) : BackgroundService
{
    public ConcurrentDictionary<int, string> Statuses { get; } = [];

    protected override Task ExecuteAsync(CancellationToken stop) =>
        Task.Factory.StartNew(() => Consume(stop), TaskCreationOptions.LongRunning);

    private void Consume(CancellationToken stop)
    {
        using var consumer = new ConsumerBuilder<string, string?>(new ConsumerConfig
        {
            BootstrapServers = configuration.GetConnectionString("events"),
            GroupId = "shipping",
            EnableAutoCommit = false,
        }).Build();
        consumer.Assign(new TopicPartitionOffset("shop.public.orders", 0, Offset.Beginning));
        while (true)
        {
            var change = consumer.Consume(stop).Message;
            var id = (int)JsonNode.Parse(change.Key)!["id"]!;
            if (change.Value is not null && JsonNode.Parse(change.Value)!["after"] is { } order)
                Statuses[id] = (string)order["status"]!;
            else
                Statuses.TryRemove(id, out _);
        }
    }
}
