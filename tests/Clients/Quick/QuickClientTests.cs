using System.Globalization;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Faults;
using Millrace.Shared;
using Millrace.Shared.Sequences;

namespace Millrace.Clients.Quick;

/// <summary>
/// Real clients run seeded sequences without pauses, on Millrace and on Kafka. A wrong result is a fault, and so is an
/// error that Kafka does not give for the same kind of step. MILLRACE_SEED is the first seed, and MILLRACE_SEEDS their
/// number. MILLRACE_REPEATS runs each seed that often, and MILLRACE_ALONE=1 leaves out Kafka and its excuses. All seeds
/// share one JVM and one broker of each product, and run several at a time.
/// </summary>
public sealed class QuickClientTests(ITestOutputHelper output)
{
    private const int ShortForm = 16;
    private const int LongForm = 200;
    private const int AtOnce = 16;

    private const int FlushDelayMs = 10;

    private static readonly string[] Settings =
    [
        "auto.create.topics.enable=false", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
        "share.coordinator.state.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0",
        "group.streams.initial.rebalance.delay.ms=0",
        .. ((string[])[Sequence.Consumer, Sequence.Share, Sequence.Streams]).SelectMany(kind => (string[])
        [
            $"group.{kind}.min.heartbeat.interval.ms=100", $"group.{kind}.heartbeat.interval.ms=100",
            $"group.{kind}.min.session.timeout.ms=10000", $"group.{kind}.session.timeout.ms=10000",
            $"group.{kind}.assignment.interval.ms=0",
        ]),
    ];

    [Fact]
    public Task JavaGetsNoErrorThatKafkaDoesNotGive() =>
        Compare(seed => Sequence.Draw(seed, Sequence.AllKinds), RunJava);

    /// <summary>
    /// On a fast disk, a request's effects are mostly complete before the next one arrives. The delay needs idle cores,
    /// because strace also stops the broker at each other system call.
    /// </summary>
    [Fact(Explicit = true)]
    public Task JavaGetsNoSuchErrorWhileFlushesAreSlow() =>
        Compare(seed => Sequence.Draw(seed, Sequence.AllKinds), RunJava, hasSlowDisk: true);

    /// <summary>
    /// Its binding for .NET has no share or streams groups. Its members read only the lasting topic, because they
    /// sometimes stall on Kafka too when a topic comes and goes, and that would excuse every group that stalls here.
    /// </summary>
    [Fact]
    public Task LibrdkafkaGetsNoErrorThatKafkaDoesNotGive() =>
        Compare(
            seed => Sequence.Draw(seed, [Sequence.Classic, Sequence.Consumer], isPassingRead: false), RunLibrdkafka,
            rareErrorOfKafka: "Abort - !InvalidTxnState");

    private static int Variable(string name, int otherwise) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : otherwise;

    private static async Task<List<Outcome>> RunJava(string bootstrap, List<Seeded> sequences)
    {
        await using var java = ChildProcess.Start("env", Java.Command("Sequences", bootstrap, $"{AtOnce}"));
        foreach (var sequence in sequences)
            await java.Input.WriteLineAsync($"{sequence.Prefix}\t{string.Join('\t', sequence.Steps)}");
        java.Input.Close();
        List<Outcome> outcomes = [];
        while (outcomes.Count < sequences.Count)
        {
            using var deadline = ChildProcess.Deadline();
            var line = await java.Output.ReadLineAsync(deadline.Token);
            Assert.True(line is not null, $"Java has ended early: {java.Errors}");
            var words = line.Split('\t');
            outcomes.Add(new Outcome(sequences.Single(sequence => sequence.Prefix == words[0]), words[1..]));
        }

        return outcomes;
    }

    private static async Task<List<Outcome>> RunLibrdkafka(string bootstrap, List<Seeded> sequences)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap })
            .SetLogHandler((_, _) => { }).Build();
        var outcomes = new Outcome[sequences.Count];
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = AtOnce, CancellationToken = TestContext.Current.CancellationToken,
        };
        await Parallel.ForAsync(0, sequences.Count, options, async (i, cancellation) =>
        {
            var run = new LibrdkafkaRun(bootstrap, admin, sequences[i].Prefix);
            outcomes[i] = new Outcome(sequences[i], await Task.Factory.StartNew(
                () => run.Run(sequences[i].Steps), cancellation, TaskCreationOptions.LongRunning,
                TaskScheduler.Default));
        });
        return [.. outcomes];
    }

    /// <param name="rareErrorOfKafka">One that Kafka 4.4 gives in long runs, so that a short run may lack it.</param>
    private async Task Compare(
        Func<int, IReadOnlyList<Step>> draw, Func<string, List<Seeded>, Task<List<Outcome>>> run,
        string? rareErrorOfKafka = null, bool hasSlowDisk = false)
    {
        Peers.Program("kafka-broker");
        var isLong = Environment.GetEnvironmentVariable("MILLRACE_FAULTS") == "full";
        var seeds = Enumerable.Range(
            Variable("MILLRACE_SEED", 1), Variable("MILLRACE_SEEDS", isLong ? LongForm : ShortForm));
        var repeats = Enumerable.Range(0, Variable("MILLRACE_REPEATS", 1));
        var sequences = seeds.SelectMany(_ => repeats, (seed, repeat) => new Seeded(seed, repeat, draw(seed))).ToList();

        await using var server = await MillraceServer.Start(
            [.. Settings.SelectMany(setting => (string[])["--set", setting])]);
        await using var slowDisk = hasSlowDisk ? await Strace.SlowFlushes(server, FlushDelayMs) : null;
        await using var kafka = Variable("MILLRACE_ALONE", 0) == 0 ? await PeerKafka.StartAsync(Settings) : null;
        var outcomes = await Task.WhenAll(
            run(server.Bootstrap, sequences),
            kafka is null ? Task.FromResult<List<Outcome>>([]) : run(kafka.Bootstrap, sequences));
        var (ours, kafkas) = (Failures("Millrace", outcomes[0]), Failures("Kafka", outcomes[1]));

        var excused = kafkas.Select(failure => failure.ErrorKind).Append(rareErrorOfKafka).ToHashSet();
        var faults = ours.Where(failure => failure.ErrorKind is not { } kind || !excused.Contains(kind)).ToList();
        var warnings = server.Errors.Split('\n').Where(line => !line.Contains(" INFO ", StringComparison.Ordinal));
        Assert.True(faults.Count == 0, string.Join('\n', faults.Select(fault => $"{fault}").Concat(warnings)));
        Assert.True(ours.Count <= sequences.Count / 4, "So many sequences ended early that they prove little.");
    }

    private List<Failure> Failures(string broker, List<Outcome> outcomes)
    {
        var failures = outcomes.Select(outcome => outcome.FirstFailure()).OfType<Failure>().ToList();
        output.WriteLine($"{broker}: {outcomes.Count} seeds, {outcomes.Sum(outcome => outcome.Results.Count)} steps, "
            + $"{failures.Count} ended early");
        failures.ForEach(failure => output.WriteLine($"  {failure}"));
        return failures;
    }

    private sealed record Seeded(int Seed, int Repeat, IReadOnlyList<Step> Steps)
    {
        public string Prefix => $"seed{Seed}-{Repeat}-";
    }

    private sealed record Outcome(Seeded Sequence, IReadOnlyList<string> Results)
    {
        public Failure? FirstFailure() => Results.Index()
            .Where(result => result.Item != Sequence.Steps[result.Index].Expected)
            .Select(result => new Failure(Sequence, result.Index, result.Item)).FirstOrDefault();
    }

    private sealed record Failure(Seeded Sequence, int Index, string Result)
    {
        private const int StepsShown = 4;

        /// <summary>The kind of step with the error's name; null for a wrong result, which nothing excuses.</summary>
        public string? ErrorKind =>
            Result.StartsWith('!') ? $"{Step.Operation} {Step.Group} {Result.Split(':')[0]}" : null;

        private Step Step => Sequence.Steps[Index];

        public override string ToString() =>
            $"seed {Sequence.Seed}, step {Index} ({Step}) gave {Result} instead of {Step.Expected}, after "
            + string.Join("; ", Sequence.Steps.Take(Index).TakeLast(StepsShown));
    }
}
