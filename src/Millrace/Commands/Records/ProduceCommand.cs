using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Microsoft.Win32.SafeHandles;
using Millrace.Commands.Answers;

namespace Millrace.Commands.Records;

/// <summary><c>millrace produce TOPIC</c>: one record a line of standard input.</summary>
internal static class ProduceCommand
{
    private const string Json = "json";

    private static readonly Argument<string> Topic = ClusterNames.Topic();

    private static readonly Option<string?> Key = new("--key") { Description = "The key of every record." };

    private static readonly Option<string?> Separator = new("--key-separator", "-k")
    {
        Description = "What parts key from value in a line; without it records have no key.",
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
        "What a line is: the value as text, or an object as 'consume -o json' writes it, whose topic, partition and "
        + "offset are ignored.", "text", Json);

    private static readonly Option<string> Codec = CommonOptions.Among(
        "--compression", "-z", "Codec of the batches.", "none", "gzip", "snappy", "lz4", "zstd");

    private static readonly Option<string> Acknowledged = CommonOptions.Among("--acks", "-a",
        "all waits for stable storage, 1 for the append, 0 for nothing.", "all", "1", "0");

    private static readonly string[] Fields =
        ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];

    public static Command Create() => new ClusterCommand("produce", "Append each line of standard input as a record.",
        "echo 'hello' | millrace produce greetings",
        "echo '42:{\"total\":19.90}' | millrace produce orders -k :",
        "millrace consume orders --exit -o json | millrace produce copy -i json")
    {
        Topic, Key, Separator, Null, Partition, Headers, Input, Codec, Acknowledged,
    }.Runs(ProduceAsync);

    private static async Task ProduceAsync(ClusterRun run)
    {
        var headers = KeyValue.ParseAll("--header", run.Get(Headers));
        await run.Cluster.DescribeAsync(run.Cancelled); // says at once what a producer would wait for
        var config = new ProducerConfig(run.Cluster.ClientConfig())
        {
            Acks = run.Get(Acknowledged) switch { "all" => Acks.All, "1" => Acks.Leader, _ => Acks.None },
            CompressionType = Enum.Parse<CompressionType>(run.Get(Codec)!, ignoreCase: true),
            EnableIdempotence = run.Get(Acknowledged) == "all",
            Partitioner = Confluent.Kafka.Partitioner.Murmur2Random,
            LingerMs = 5,
            MessageTimeoutMs = 30_000,
        };
        (Error Error, long Line)? failure = null;
        var count = 0L;
        using var producer = new ProducerBuilder<byte[]?, byte[]?>(config).SetLogHandler((_, _) => { }).Build();
        var target = new TopicPartition(run.Get(Topic), run.Get(Partition) ?? Confluent.Kafka.Partition.Any);
        using var progress = new ProgressLine();
        using var lines = new StreamReader(Console.OpenStandardInput(), new UTF8Encoding(false));
        if (!Console.IsInputRedirected)
            await Console.Error.WriteLineAsync("Each line becomes a record; Ctrl-D ends.");
        try
        {
            for (var number = 1L; failure is null && await lines.ReadLineAsync(run.Cancelled) is { } line; number++)
            {
                var message = run.Get(Input) == Json ? Object(line, number) : Text(run, line);
                foreach (var (name, value) in headers)
                    (message.Headers ??= []).Add(name, Encoding.UTF8.GetBytes(value));
                var place = number;
                Produce(producer, target, message, report =>
                {
                    if (report.Error.IsError)
                        failure ??= (report.Error, place);
                    else
                        count++;
                });
                Tell();
            }
        }
        finally
        {
            // The lines before a bad one count.
            for (var left = 1; left > 0 && failure is null && !run.Cancelled.IsCancellationRequested;)
            {
                left = producer.Flush(TimeSpan.FromMilliseconds(100));
                Tell();
            }

            progress.Clear();
            if (failure is null)
                run.Answer.Show(new { Topic = run.Get(Topic), Records = count }, table => table.WriteLine(
                    $"{count} {(count == 1 ? "record" : "records")} appended to {run.Get(Topic)}"));
        }

        if (failure is var (error, bad))
            throw new KafkaException(new Error(error.Code, $"Line {bad} and those behind it were not appended: "
                + error.Reason));

        void Tell()
        {
            if (Console.IsInputRedirected && progress.IsDue)
                progress.Show(string.Create(CultureInfo.InvariantCulture, $"{count:N0} records{ShareRead()}"));
        }
    }

    /// <summary>How much of a file on standard input has been read; nothing is known of anything else.</summary>
    private static string ShareRead()
    {
        using var input = new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0);
        return input is { CanSeek: true, Length: > 0 and var all } ? $", {100 * input.Position / all} % read" : "";
    }

    private static Message<byte[]?, byte[]?> Text(ClusterRun run, string line)
    {
        var separator = run.Get(Separator);
        var split = separator is null ? -1 : line.IndexOf(separator, StringComparison.Ordinal);
        var key = split < 0 ? run.Get(Key) : line[..split];
        var value = split < 0 ? line : line[(split + separator!.Length)..];
        return new Message<byte[]?, byte[]?>
        {
            Key = key is null ? null : Encoding.UTF8.GetBytes(key),
            Value = value == run.Get(Null) ? null : Encoding.UTF8.GetBytes(value),
        };
    }

    /// <summary>Key, value, headers and time of the object; where it stood is another topic's matter.</summary>
    private static Message<byte[]?, byte[]?> Object(string line, long number)
    {
        try
        {
            using var document = JsonDocument.Parse(line);
            var record = document.RootElement;
            if (record.EnumerateObject().Select(field => field.Name).Except(Fields).FirstOrDefault() is { } unknown)
                throw new FormatException($"it has no field {unknown}, but {string.Join(", ", Fields)}.");
            if (!record.TryGetProperty("value", out _))
                throw new FormatException("the value is missing; null is the one that deletes a key.");
            var message = new Message<byte[]?, byte[]?> { Key = Value(record, "key"), Value = Value(record, "value") };
            if (record.TryGetProperty("timestamp", out var time))
                message.Timestamp = new Timestamp(time.GetInt64(), TimestampType.CreateTime);
            if (record.TryGetProperty("headers", out var headers))
            {
                foreach (var header in headers.EnumerateArray())
                    (message.Headers ??= []).Add(header.GetProperty("key").GetString(), Value(header, "value"));
            }

            return message;
        }
        catch (Exception wrong) when (wrong is JsonException or FormatException or InvalidOperationException
            or KeyNotFoundException or ArgumentNullException)
        {
            throw new UsageException($"Line {number} is no record as 'consume -o json' writes it: {wrong.Message}");
        }
    }

    private static byte[]? Value(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var value) ? RecordJson.Bytes(value) : null;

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
                onDelivery(new DeliveryReport<byte[]?, byte[]?> { Error = refused.Error });
                return;
            }
        }
    }
}
