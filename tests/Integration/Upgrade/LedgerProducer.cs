using Confluent.Kafka;

namespace Millrace.Integration.Upgrade;

/// <summary>Writes transactions of one record to the topic ledger. Its start aborts one that was left open.</summary>
internal sealed class LedgerProducer : IDisposable
{
    private readonly IProducer<Null, string> _producer;

    public LedgerProducer(string bootstrap)
    {
        var config = new ProducerConfig { BootstrapServers = bootstrap, TransactionalId = "ledger" };
        _producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        _producer.InitTransactions(TimeSpan.FromMinutes(1));
    }

    public void Commit(string value)
    {
        LeaveOpen(value);
        _producer.CommitTransaction();
    }

    public void Abort(string value)
    {
        LeaveOpen(value);
        _producer.AbortTransaction();
    }

    public void LeaveOpen(string value)
    {
        _producer.BeginTransaction();
        _producer.Produce("ledger", new Message<Null, string> { Value = value });
        _producer.Flush(TestContext.Current.CancellationToken);
    }

    public void Dispose() => _producer.Dispose();
}
