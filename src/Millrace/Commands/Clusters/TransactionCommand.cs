using System.CommandLine;
using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Commands.Records;
using Millrace.Configuration;

namespace Millrace.Commands.Clusters;

/// <summary><c>millrace transaction VERB</c>.</summary>
internal static class TransactionCommand
{
    private static readonly TimeSpan DefaultAge = TimeSpan.FromMinutes(15); // default transaction.max.timeout.ms

    public static Command Create() => new(
        "transaction", "List and describe transactions; find and abort hanging ones.")
    {
        ListTransactions(),
        DescribeTransaction(),
        Producers(),
        Hanging(),
        Abort(),
    };

    private static ClusterCommand ListTransactions() =>
        new ClusterCommand("list", "List transactional ids with the state of their latest transaction.",
            "millrace transaction list")
        .Runs(async run =>
        {
            run.Answer.Show(await run.Cluster.Transactions.ListAsync(run.Cancelled));
            await CoordinatorWarning.PrintAsync(run.Cluster.Topics, CoordinatorWarning.Transactions, run.Cancelled);
        });

    private static ClusterCommand DescribeTransaction()
    {
        var id = ClusterNames.TransactionalId();
        return new ClusterCommand("describe", "Show the latest transaction of a producer.",
            "millrace transaction describe billing-1")
        {
            id,
        }.Runs(async run =>
        {
            var found = await run.Cluster.Transactions.DescribeAsync(run.Get(id), run.Cancelled);
            run.Answer.Show(new
            {
                found.Id,
                found.ProducerId,
                found.ProducerEpoch,
                found.State,
                found.Coordinator,
                TimeoutMs = (long)found.Timeout.TotalMilliseconds,
                found.Started,
                Partitions = found.Partitions.Select(partition => $"{partition}"),
            });
        });
    }

    private static ClusterCommand Producers()
    {
        var topic = ClusterNames.Topic();
        var partition = new Argument<int>("partition") { Description = "The partition number." };
        return new ClusterCommand("producers", "Show a partition's producers and open transactions.",
            "millrace transaction producers orders 0")
        {
            topic, partition,
        }.Runs(async run => run.Answer.Show((await run.Cluster.Transactions.ProducersAsync(
            new TopicPartition(run.Get(topic), run.Get(partition)), run.Cancelled)).Select(Row)));
    }

    private static ClusterCommand Hanging()
    {
        var age = PositionText.Duration(
            "--open-for", "Skip transactions that were written to within this time; 15m by default.");
        return new ClusterCommand("find-hanging",
            "Find hanging transactions, which block read_committed consumers. The exit code is 1 "
            + "if there is one.", "millrace transaction find-hanging")
        {
            age,
        }.Runs(async run =>
        {
            var found = await run.Cluster.Transactions.HangingAsync(null, run.Get(age) ?? DefaultAge, run.Cancelled);
            run.Answer.Show(found.Select(Row));
            return found.Count == 0 ? ExitCode.Success : ExitCode.Failure;
        });
    }

    private static ClusterCommand Abort()
    {
        var topic = ClusterNames.Topic();
        var partition = new Argument<int>("partition") { Description = "The partition number." };
        var start = new Option<long>("--start-offset")
        {
            Description = "The transaction's first offset, as shown by find-hanging.",
            Required = true,
        };
        return new ClusterCommand("abort", "Abort a hanging transaction in a partition.",
            "millrace transaction abort orders 0 --start-offset 1234")
        {
            topic, partition, start,
        }.Runs(async run =>
        {
            var id = new TopicPartition(run.Get(topic), run.Get(partition));
            var producers = await run.Cluster.Transactions.ProducersAsync(id, run.Cancelled);
            var open = producers.FirstOrDefault(producer => producer.TransactionStart == run.Get(start))
                ?? throw new UsageException($"No open transaction of {id} begins at offset {run.Get(start)}.");
            await run.Cluster.Transactions.AbortAsync(open, run.Cancelled);
            run.Answer.Did("aborted", $"{id}@{run.Get(start)}");
        });
    }

    private static object Row(PartitionProducer producer) => new
    {
        producer.Partition.Topic,
        producer.Partition.Partition,
        producer.ProducerId,
        producer.ProducerEpoch,
        producer.LastSequence,
        producer.LastWrite,
        StartOffset = producer.TransactionStart,
    };
}
