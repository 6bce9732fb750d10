using System.CommandLine;
using System.Globalization;
using System.Text;
using Confluent.Kafka;
using Millrace.Commands.Answers;
using Millrace.Commands.Options;
using Millrace.Configuration;

namespace Millrace.Commands.Records;

/// <summary><c>millrace produce TOPIC</c>: produces one record per line of standard input.</summary>
internal static class ProduceCommand
{
    private const string Json = "json";
    private const string Raw = "bytes";

    /// <summary>Up to this size the topic's max.message.bytes decides.</summary>
    private const int MaxRecordBytes = 100_000_000;

    /// <summary>
    /// The default size limit of a topic. Enforced locally with acks=0, where a rejection would go unnoticed.
    /// </summary>
    private const int DefaultMaxRecordBytes = 1_000_000;

    private static readonly Argument<string> Topic = ClusterNames.Topic();

    private static readonly Option<string?> Key = new("--key")
    {
        Description = "The key of every record that has none of its own.",
    };

    private static readonly Option<string?> Separator = new("--key-separator", "-k", "-K")
    {
        Description = @"What separates key and value in a line, such as : or '\t' or '\x1f'. For one key, see --key.",
    };

    private static readonly Option<string?> Null = new("--null")
    {
        Description = "A value that is this text becomes null, which deletes the key in a compacted topic.",
        HelpName = "TEXT",
    };

    private static readonly Option<int?> Partition = new("--partition", "-p")
    {
        Description = "Append to this partition; otherwise the key chooses it, as in Java's client.",
    };

    private static readonly Option<string[]> Headers = new("--header", "-H")
    {
        Description = "A header, as key=value. Repeatable.",
        HelpName = "KEY=VALUE",
    };

    private static readonly Option<string> Input = CommonOptions.Among("--input", "-i",
        "What a line is. text: the value, stored unchanged but for a byte order mark and the CR of CRLF. bytes: the "
        + "same with those too. json: an object as 'consume -o json' or 'kcat -J' writes it, whose topic, partition "
        + "and offset are ignored.", "text", Raw, Json);

    private static readonly Option<string> Codec = CommonOptions.Among(
        "--compression", "-z", "Codec of the batches.", "none", "gzip", "snappy", "lz4", "zstd");

    private static readonly Option<string> Acknowledged = CommonOptions.Among("--acks", "-a",
        "all waits for stable storage, 1 for the append, 0 for nothing.", "all", "1", "0");

    public static Command Create() => new ClusterCommand("produce", "Append each line of standard input as a record.",
        "echo 'hello' | millrace produce greetings",
        "echo '42:{\"total\":19.90}' | millrace produce orders -k :",
        @"millrace produce stock -k '\t' < stock.tsv",
        "echo 'paid' | millrace produce orders --key 42",
        "echo '{\"id\":42}' | millrace produce orders --subject orders-value",
        "millrace consume orders --exit -o json | millrace produce copy -i json",
        "kcat -b kafka:9092 -C -t orders -e -J | millrace produce orders -i json")
    {
        Topic, Key, Separator, Null, Partition, Headers, Input, Codec, Acknowledged,
        SubjectInput.Value, SubjectInput.Key, SubjectInput.Message, ClusterOptions.SchemaRegistry,
    }.Runs(ProduceAsync);

    private static async Task ProduceAsync(ClusterRun run)
    {
        var headers = Array.ConvertAll(run.Get(Headers) ?? [], ParseHeader);
        var (key, isJson) = (Bytes(run, Key), run.Get(Input) == Json);
        var text = new TextInput(run.Get(Separator), key, Bytes(run, Null));
        foreach (var unused in new[] { Separator, Null }.Where(option => isJson && run.Get(option) is not null))
            await Console.Error.WriteLineAsync($"{unused.Name} has no effect with '-i json'.");
        var subjects = await SubjectInput.OpenAsync(run);
        await AppendAsync(run, (line, number) =>
        {
            var message = isJson ? JsonInput.Parse(line, number) : text.Parse(line);
            if (message is null)
                return null;
            message.Key ??= key;
            if (!subjects.Encode(message, number))
                return null;
            foreach (var header in headers)
                (message.Headers ??= []).Add(header);
            return message;
        });
        if (text.Warning is { } warning)
            await Console.Error.WriteLineAsync(warning);
    }

    private static async Task AppendAsync(ClusterRun run, Func<byte[], long, Message<byte[]?, byte[]?>?> parse)
    {
        await run.Cluster.DescribeAsync(run.Cancelled); // fails at once where a producer would wait
        (Error Error, long Line, PersistenceStatus Status)? failure = null;
        var (count, number, sent, lastSentLine) = (0L, 0L, 0L, 0L);
        Error? fatal = null; // It purges the queue, and the reports of those records do not say why.
        using var producer = new ProducerBuilder<byte[]?, byte[]?>(Config(run)).SetLogHandler((_, _) => { })
            .SetErrorHandler((_, error) => fatal ??= error.IsFatal ? error : null).Build();
        var target = new TopicPartition(run.Get(Topic), run.Get(Partition) ?? Confluent.Kafka.Partition.Any);
        using var progress = new ProgressLine();
        await using var input = Terminal.OpenInput();
        if (!Terminal.IsInputRedirected)
            await Console.Error.WriteLineAsync("Each line becomes a record; Ctrl-D ends.");
        try
        {
            await foreach (var line in InputLines.ReadAsync(input, isText: run.Get(Input) != Raw, run.Cancelled))
            {
                var place = ++number;
                if (failure is not null)
                    break;
                if (parse(line, place) is not { } message)
                    continue;
                sent++;
                lastSentLine = place;
                Produce(producer, target, message, report =>
                {
                    if (report.Error.IsError)
                        failure ??= (fatal ?? report.Error, place, report.Status);
                    else
                        count++;
                });
                if (line.Length > DefaultMaxRecordBytes)
                    Flush(); // the broker may refuse it, and then no later line should be appended
                ShowProgress();
            }
        }
        finally
        {
            Flush(); // the lines before a bad one count
            progress.Clear();
            if (failure is null)
                run.Answer.Show(new { Topic = run.Get(Topic), Records = count }, table => table.WriteLine(
                    $"{count} {(count == 1 ? "record" : "records")} appended to {run.Get(Topic)}"));
        }

        if (failure is var (error, bad, status))
        {
            if (error.Code == Confluent.Kafka.ErrorCode.PolicyViolation && count == 0) // librdkafka drops the reason
                await run.Cluster.Topics.RequireUnguardedAsync(run.Get(Topic), run.Cancelled);

            // A record that has timed out can still be committed, and each partition succeeds or fails on its own.
            var othersAreAcknowledged = count == sent - 1;
            var isCertain = status == PersistenceStatus.NotPersisted && bad == lastSentLine && othersAreAcknowledged;
            throw FailureAt(bad, error, run.Get(Topic), isCertain ? null : $"{count} of {sent}");
        }

        void Flush()
        {
            while (failure is null && !run.Cancelled.IsCancellationRequested
                && producer.Flush(TimeSpan.FromMilliseconds(100)) > 0)
                ShowProgress();
        }

        void ShowProgress()
        {
            if (Terminal.IsInputRedirected && progress.IsDue)
                progress.Show(string.Create(CultureInfo.InvariantCulture, $"{count:N0} records{ShareRead()}"));
        }
    }

    /// <param name="acknowledged">How many of the sent records; null if all before the line are, and no other.</param>
    private static KafkaException FailureAt(long line, Error error, string topic, string? acknowledged) =>
        new(new Error(error.Code, acknowledged is null
            ? $"Line {line} and those after it were not appended: {Reason(error, topic)}"
            : $"Line {line} failed: {Reason(error, topic).TrimEnd('.')}. Records acknowledged: {acknowledged} sent. "
                + "The rest may have been appended or not, so read the topic before you send any line again."));

    /// <summary>A user who may write to no topic gets no producer id, which is a denial on the cluster.</summary>
    private static string Reason(Error error, string topic) =>
        error.Code is ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed
            ? Client.ClusterException.Of(Protocol.ErrorCode.TopicAuthorizationFailed, topic,
                needs: Client.NeededPermission.OnTopic("Write", topic)).Message
        : error.Code == ErrorCode.InvalidRecord
            ? $"{error.Reason}. A topic with schema validation needs --subject or --key-subject with its own subject, "
                + $"such as {topic}-value, and a compacted topic needs a key"
        : error.Reason;

    private static ProducerConfig Config(ClusterRun run) => new(run.Cluster.Settings.ForLibrdkafka(isProducer: true))
    {
        Acks = run.Get(Acknowledged) switch { "all" => Acks.All, "1" => Acks.Leader, _ => Acks.None },
        CompressionType = Enum.Parse<CompressionType>(run.Get(Codec)!, ignoreCase: true),
        EnableIdempotence = run.Get(Acknowledged) == "all",
        Partitioner = Confluent.Kafka.Partitioner.Murmur2Random,
        LingerMs = 5,
        MessageTimeoutMs = run.Cluster.Settings.IsGiven("delivery.timeout.ms") ? null : 30_000,
        MessageMaxBytes = run.Get(Acknowledged) == "0" ? DefaultMaxRecordBytes : MaxRecordBytes,
    };

    /// <summary>The percentage of standard input that has been read; empty unless it is a file.</summary>
    private static string ShareRead()
    {
        using var input = new FileStream(Console.OpenStandardInputHandle(), FileAccess.Read, bufferSize: 0);
        return input is { CanSeek: true, Length: > 0 and var all } ? $", {100 * input.Position / all} % read" : "";
    }

    /// <summary>Headers keep their order, their spaces and repeated names.</summary>
    private static Header ParseHeader(string text) => text.Split('=', 2) is [{ Length: > 0 } name, var value]
        ? new Header(Checked(Headers, name), Encoding.UTF8.GetBytes(Checked(Headers, value)))
        : throw new UsageException($"--header {text}: give it as key=value.");

    private static byte[]? Bytes(ClusterRun run, Option<string?> option) =>
        run.Get(option) is { } text ? Encoding.UTF8.GetBytes(Checked(option, text)) : null;

    /// <summary>The runtime has replaced the bytes of an argument that are not UTF-8.</summary>
    private static string Checked(Option option, string text) => !text.Contains('\ufffd') ? text
        : throw new UsageException($"{option.Name}: the argument is not UTF-8. Give such bytes with '-i json', as "
            + "{\"base64\": \"...\"}.");

    /// <summary>Waits while the client's queue is full.</summary>
    private static void Produce(
        IProducer<byte[]?, byte[]?> producer, TopicPartition target, Message<byte[]?, byte[]?> message,
        Action<DeliveryReport<byte[]?, byte[]?>> onDelivery)
    {
        while (true)
        {
            try
            {
                producer.Produce(target, message, onDelivery);
                return;
            }
            catch (ProduceException<byte[]?, byte[]?> full) when (full.Error.Code == ErrorCode.Local_QueueFull)
            {
                producer.Poll(TimeSpan.FromMilliseconds(100));
            }
            catch (ProduceException<byte[]?, byte[]?> refused)
            {
                onDelivery(new DeliveryReport<byte[]?, byte[]?>
                {
                    Error = refused.Error,
                    Status = PersistenceStatus.NotPersisted,
                });
                return;
            }
        }
    }
}
