using Millrace.Core.Model;
using Millrace.Core.Transactions;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Broker.Metrics;

/// <summary>The transaction metrics.</summary>
internal static class TransactionMetrics
{
    public static readonly MetricTable<KeyValuePair<TransactionStatus, int>> States = new(
        "Transactions", ["state"], it => [it.Key.ToString()])
    {
        { Gauge, "millrace_transactions", "Transactional ids, by the state of their transaction.", it => it.Value },
    };

    public static readonly MetricTable<OpenTransactions> All = new("Open transactions")
    {
        {
            Gauge, "millrace_transaction_oldest_seconds", "Age of the oldest open transaction, which blocks "
            + "read_committed consumers; 0 if there is none.", it => it.OldestSeconds
        },
    };
}

/// <summary>The transactions at one point in time.</summary>
internal sealed record OpenTransactions(IReadOnlyList<TransactionState> Transactions, Instant Now)
{
    public double OldestSeconds => Transactions
        .Where(it => it.IsOngoing || it.IsEnding)
        .Select(it => TimeSpan.FromMilliseconds(Now.Milliseconds - (it.StartedAt ?? Now).Milliseconds).TotalSeconds)
        .DefaultIfEmpty().Max();
}
