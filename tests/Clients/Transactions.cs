using Confluent.Kafka;

namespace Millrace.Clients;

/// <summary>
/// What a client writes in a transaction is seen once it commits, together with the position of the group that it
/// commits; what it aborts is never seen.
/// </summary>
[Trait(ClientTable.Feature, "transactions")]
public sealed class Transactions(BrokerUnderTest broker)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);

    public static IEnumerable<TheoryDataRow<string>> Clients => ClientProgram.Rows(
        ClientProgram.ConfluentPython, ClientProgram.KafkaJs, ClientProgram.Platformatic, ClientProgram.Java);

    [Theory]
    [MemberData(nameof(Clients))]
    public async Task OfPrograms(string client)
    {
        var program = ClientProgram.Of(client);
        var (topic, input, group) = await Prepare();

        var output = await program.Run("", "transact", broker.Bootstrap, topic, group, input.Topic);

        Assert.Contains("read committed", output.Split('\n'));
        AssertCommitted(topic, input, group);
    }

    /// <summary>No group has used the broker, so it has no topic for offsets yet.</summary>
    [Theory]
    [MemberData(nameof(Clients))]
    public async Task OnANewBroker(string client)
    {
        await using var unused = new BrokerUnderTest();
        await unused.InitializeAsync();
        await new Transactions(unused).OfPrograms(client);
    }

    [Fact]
    [Trait(ClientTable.Client, ClientTable.ConfluentKafka)]
    public async Task OfConfluentKafka()
    {
        var (topic, input, group) = await Prepare();
        using var producer = broker.Producer(config => config.TransactionalId = topic);
        using var consumer = broker.Consumer(config => config.GroupId = group);
        producer.InitTransactions(WaitTimeout);
        producer.BeginTransaction();
        await producer.ProduceAsync(topic, Sample.New(null, "aborted"), TestContext.Current.CancellationToken);
        producer.AbortTransaction(WaitTimeout);
        producer.BeginTransaction();
        producer.Produce(topic, Sample.New(null, "committed"));
        producer.SendOffsetsToTransaction(
            [new TopicPartitionOffset(input, 1)], consumer.ConsumerGroupMetadata, WaitTimeout);
        producer.CommitTransaction(WaitTimeout);

        AssertCommitted(topic, input, group);
    }

    /// <summary>A topic to write to, a partition with a record to read, and a group.</summary>
    private async Task<(string Topic, TopicPartition Input, string Group)> Prepare()
    {
        var input = new TopicPartition(await broker.CreateTopic(), 0);
        using var producer = broker.Producer();
        await producer.Produce(input, [Sample.New(null, "input")]);
        return (await broker.CreateTopic(), input, broker.NewName("group"));
    }

    private void AssertCommitted(string topic, TopicPartition input, string group)
    {
        var output = new TopicPartition(topic, 0);
        Assert.Equal(["committed"], Read(output, IsolationLevel.ReadCommitted));

        // After a kill a program may start again, and leave more aborted records.
        var all = Read(output, IsolationLevel.ReadUncommitted);
        Assert.Equal(["aborted", "committed"], broker.IsCluster ? all.Distinct() : all);
        using var consumer = broker.Consumer(config => config.GroupId = group);
        Assert.Equal(1, consumer.Committed([input], WaitTimeout)[0].Offset.Value);
    }

    /// <summary>
    /// All values up to the first end that follows a value. A commit is acknowledged before its markers are written,
    /// and until then the end of a read_committed consumer is before the transaction's record.
    /// </summary>
    private List<string> Read(TopicPartition partition, IsolationLevel isolation)
    {
        using var consumer = broker.Consumer(config =>
        {
            config.IsolationLevel = isolation;
            config.EnablePartitionEof = true;
        });
        consumer.Assign(new TopicPartitionOffset(partition, Offset.Beginning));
        var values = new List<string>();
        while (true)
        {
            var record = consumer.Take(1)[0];
            if (!record.IsPartitionEOF)
                values.Add(System.Text.Encoding.UTF8.GetString(record.Message.Value!));
            else if (values.Count > 0)
                return values;
        }
    }
}
