using System.CommandLine;
using System.Text.Json.Nodes;
using Millrace.Admin;
using Millrace.Commands.Answers;

namespace Millrace.Commands.Records;

/// <summary><c>millrace consume TOPIC</c>: prints records as they come, or those of a range.</summary>
internal static class ConsumeCommand
{
    private static readonly Argument<string> Topic = ClusterNames.Topic();

    private static readonly Option<Position?> From = PositionText.Option("--from",
        "Begin here: beginning, end, 42 (an offset), -10 (before the end), 15m (ago), 2026-01-31T12:00Z.");

    private static readonly Option<bool> FromBeginning = new("--from-beginning") { Description = "--from beginning." };

    private static readonly Option<Position?> Until = PositionText.Option("--until", "Stop before this place.");

    private static readonly Option<bool> Exit = new("--exit", "-e")
    {
        Description = "Stop at the end as it is now, and begin at the beginning if --from does not say otherwise.",
    };

    private static readonly Option<long?> Most = new("--max", "-n") { Description = "Stop after so many records." };

    private static readonly Option<int[]> Partitions = new("--partition", "-p")
    {
        Description = "Read this partition alone. Repeatable.",
    };

    private static readonly Option<string?> Filter = new("--filter")
    {
        Description = "Only records that hold this text, or for which this condition is true: value.after.total > 100.",
        HelpName = "TEXT|CONDITION",
    };

    private static readonly Option<string?> Group = new("--group", "-g")
    {
        Description = "Read as a member of this group, which remembers its position.",
    };

    private static readonly Option<bool> Uncommitted = new("--uncommitted")
    {
        Description = "Print records of open and aborted transactions too.",
    };

    private static readonly Option<bool> Decode = new("--decode", "-d")
    {
        Description = "Row changes as + ~ - and what changed; with -o json, JSON as part of the object.",
    };

    private static readonly Option<string?> Format = new("--format", "-f")
    {
        Description = "A template in kcat's letters: %t topic, %p partition, %o offset, %T time, %k key, %s value, %h "
            + "headers.",
    };

    private static readonly Option<AnswerForm> Output = Answer.Option();

    public static Command Create() => new ClusterCommand("consume", "Print a topic's records.",
        "millrace consume orders --from -10",
        "millrace consume orders --from 1h --exit --filter 'value.status == \"paid\"' -o json",
        @"millrace consume orders --exit -f '%p@%o %k: %s\n'",
        "millrace consume shop.public.orders --decode")
    {
        Topic, From, FromBeginning, Until, Exit, Most, Partitions, Filter, Group, Uncommitted, Decode, Format, Output,
        ClusterOptions.SchemaRegistry,
    }.Runs(ConsumeAsync);

    private static async Task ConsumeAsync(ClusterRun run)
    {
        var topic = run.Get(Topic);
        var print = Printer(run, topic);
        var filter = run.Get(Filter) is { } text ? ParseFilter(text) : null;
        var left = run.Get(Most) ?? long.MaxValue;
        using var stop = run.Get(Group) is null ? null : new StopSignal(); // a member says goodbye to its group
        var records = stop is null ? run.Cluster.Records.ReadAsync(Query(run, topic), run.Cancelled)
            : GroupReader.ReadAsync(run.Cluster, GroupQuery(run, topic), run.Get(Group)!, () => left > 0, stop.Token);
        await using var output = StandardOutput.Open();
        output.AutoFlush = stop is not null; // a group remembers no record that was not written
        await using var reading = records.GetAsyncEnumerator(run.Cancelled);
        var isUnopenedTold = run.Get(Output) is AnswerForm.Json or AnswerForm.Yaml && !run.Get(Decode); // bytes anyway
        while (left > 0 || stop is not null)
        {
            var next = reading.MoveNextAsync();
            if (!next.IsCompleted)
                await output.FlushAsync(run.Cancelled);
            if (!await next)
                break;
            if (!isUnopenedTold && reading.Current.Unopened is { } reason)
            {
                isUnopenedTold = true;
                await Console.Error.WriteLineAsync(reason);
            }

            if (filter?.Matches(reading.Current, topic) == false)
                continue;
            await output.WriteAsync(print(reading.Current));
            left--;
        }

        if (filter is { Unsuited: > 0 })
            await Console.Error.WriteLineAsync(
                $"{filter.Unsuited} records did not suit the condition, the first being {filter.WhyUnsuited}");
    }

    private static RecordQuery Query(ClusterRun run, string topic)
    {
        var isFollowing = !run.Get(Exit) && run.Get(Until) is null;
        var from = run.Get(From) ?? (run.Get(FromBeginning) || !isFollowing ? Position.Earliest : Position.Latest);
        return new RecordQuery(topic)
        {
            Partitions = run.Get(Partitions) is { Length: > 0 } some ? some : null,
            From = from,
            Until = run.Get(Until) ?? Position.Latest,
            Follow = isFollowing,
            IsolationLevel = run.Get(Uncommitted) ? IsolationLevel.ReadUncommitted : IsolationLevel.ReadCommitted,
        };
    }

    /// <summary>A group has its own positions and shares out the partitions itself.</summary>
    private static RecordQuery GroupQuery(ClusterRun run, string topic)
    {
        var query = Query(run, topic);
        return query.Partitions is null && run.Get(Until) is null
            && (query.From == Position.Earliest || query.From == Position.Latest) ? query
            : throw new UsageException("--group reads every partition from where the group is: leave out --partition "
                + "and --until, and give --from beginning or end, for partitions where it has not been yet.");
    }

    private static RecordFilter ParseFilter(string text)
    {
        try
        {
            return RecordFilter.Parse(text);
        }
        catch (FormatException wrong)
        {
            throw new UsageException($"--filter {wrong.Message}");
        }
    }

    private static Func<ReadRecord, string> Printer(ClusterRun run, string topic)
    {
        if (run.Get(Format) is { } template)
        {
            var format = new RecordFormat(template);
            return record => format.Write(record, topic);
        }

        var isDecoded = run.Get(Decode);
        return run.Get(Output) switch
        {
            AnswerForm.Json => record => RecordJson.Write(record, topic, isDecoded) + '\n',
            AnswerForm.Yaml => record => Yaml(RecordJson.Write(record, topic, isDecoded)),
            AnswerForm.Name => record =>
                Answer.Line(record.Key is null ? "" : RecordText.Decode(record, topic).Key.Text) + '\n',
            _ => record => Text(record, topic, isDecoded) + '\n',
        };
    }

    /// <summary>A document of its own.</summary>
    private static string Yaml(string json)
    {
        using var text = new StringWriter();
        text.WriteLine("---");
        YamlText.Write(text, JsonNode.Parse(json));
        return text.ToString();
    }

    private static string Text(ReadRecord record, string topic, bool isDecoded)
    {
        var (key, value) = RecordText.Decode(record, topic);
        if (isDecoded && value.Debezium is { } change)
            return ChangeText.Of(change, key);
        return record.Key is null ? value.Text : $"{key.Text}\t{value.Text}";
    }
}
