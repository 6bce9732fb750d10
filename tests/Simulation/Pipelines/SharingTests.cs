using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Captures;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Simulation.Pipelines;

/// <summary>
/// Readers with any tables, masks and topics ask to join one capture. Each one's own lists, as a capture of its own
/// would have them, are the judge of what it must get.
/// </summary>
public sealed class SharingTests
{
    private const string Capture = "shop-source";
    private const int Seeds = 40, Requests = 5;

    private static readonly string[] Tables = ["a.orders", "a.users", "b.log"];
    private static readonly string[] TableNames = ["orders", "a.*", "b.log"];
    private static readonly string[] ColumnNames = ["orders.note", "a.users.note"];
    private static readonly string?[] Uses = [null, TopicOptions.None, TopicOptions.Own];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AJoiningReaderGetsItsOwnListsAndChangesNoOthers(bool followsMigrations)
    {
        var (joined, refused) = (0, 0);
        for (var seed = 1; seed <= Seeds; seed++)
        {
            var (random, capture) = (new Random(seed), new SharedCapture(new AnySource(followsMigrations)));
            var wishes = new Dictionary<string, PipelineDefinition>();
            for (var number = 0; number < Requests; number++)
            {
                var (name, wanted) = ($"reader{number}", AnyReader(random));
                if (capture.Join(name, wanted) is { } obstacle)
                {
                    Assert.True(wanted.Topics is null || !followsMigrations, $"seed {seed}: {obstacle}");
                    refused++;
                    continue;
                }

                wishes[name] = wanted;
                joined++;
                RequireWishes(capture, wishes, followsMigrations);
            }
        }
        Assert.InRange(joined, 2 * Seeds, Requests * Seeds);
        Assert.InRange(refused, 1, Requests * Seeds);
    }

    private static void RequireWishes(
        SharedCapture capture, Dictionary<string, PipelineDefinition> wishes, bool followsMigrations)
    {
        var journal = new TableSelection(capture.Properties);
        Assert.Equal(wishes.Values.Any(it => it.Topics is null), JournalProperties.HasTopics(capture.Properties));
        foreach (var (name, wanted) in wishes)
        {
            var alone = new TableSelection(SourceProperties.OfSelection(capture.Source, wanted));
            Assert.Equal(Describe(alone), Describe(capture.SelectionOf(name)));
            if (wanted.Topics is null)
                Assert.Equal(Describe(alone), Describe(capture.SelectionOf(Capture)));
            foreach (var table in Tables.Where(alone.Includes))
            {
                var (isMasked, isMaskedInJournal) = (alone.Masks(table, "note"), journal.Masks(table, "note"));
                Assert.True(journal.Includes(table));
                Assert.True(followsMigrations ? isMasked || !isMaskedInJournal : isMasked == isMaskedInJournal);
            }
        }
    }

    private static List<string> Describe(TableSelection selection) =>
        [.. Tables.Where(selection.Includes).Select(it => selection.Masks(it, "note") ? $"{it}, masked" : it)];

    private static PipelineDefinition AnyReader(Random random)
    {
        var topics = Uses[random.Next(Uses.Length)];
        return new(new("any://source"), new("any://target"))
        {
            Tables = Some(TableNames),
            Exclude = Some(TableNames),
            Mask = Some(ColumnNames),
            Topics = topics,
            Events = topics == TopicOptions.None ? null : random.Next(3) == 0 ? "avro" : TopicOptions.Json,
        };

        string[] Some(string[] names) => [.. names.Where(_ => random.Next(5) == 0)];
    }

    /// <summary>Stores each change by the real planner, and reads the record from the stored properties.</summary>
    private sealed class SharedCapture(SourceScheme source)
    {
        private CaptureWorld.Machine _machine = new();

        public SourceScheme Source => source;

        public IReadOnlyDictionary<string, string> Properties => _machine.Rows[Capture];

        public TableSelection SelectionOf(string reader) => new(ReaderLists.PropertiesFor(Properties, reader));

        /// <summary>Returns why the reader has not joined; null if it has.</summary>
        public string? Join(string name, PipelineDefinition wanted)
        {
            var reader = new ReaderRecord(wanted, CaptureWorld.Target);
            var facts = new CaptureFacts(Guid.Empty)
                .Creating(name, new() { [CaptureRows.CaptureProperty] = Capture }, TargetState.Started);
            if (_machine.Record is null)
            {
                var empty = new CaptureRecord(Capture, source);
                var first = new Dictionary<string, string>
                {
                    [CaptureProperties.TopicPrefix.Name] = "shop",
                    [MigrationProperties.Provide.Name] = "true",
                };
                var created = first.With(SourceProperties.OfPolicies(source, wanted).Given())
                    .With(TopicOptions.OfNoTopics.Where(_ => wanted.Topics is not null));
                Store(empty, empty.With(name, reader), facts.Creating(Capture, created, TargetState.Started));
                return null;
            }

            var rows = new CaptureRows(_machine.Record, Properties, _machine.Rows.Remove(Capture));
            var before = CaptureRecord.Of(Capture, source, rows, _ => CaptureWorld.Target);
            var sharing = new CaptureSharing(before, Properties);
            var obstacle = sharing.ObstacleFor(name, reader);
            if (obstacle is null)
                Store(before, sharing.With(name, reader), facts);
            return obstacle;
        }

        private void Store(CaptureRecord before, CaptureRecord after, CaptureFacts facts)
        {
            var plan = CapturePlanner.Plan(before, after, facts);
            _machine = CaptureWorld.Stored(_machine, plan.Edits) with { Record = plan.Record };
        }
    }

    private sealed class AnySource(bool hasDefinitions) : SourceScheme("any")
    {
        internal override bool HasDefinitions => hasDefinitions;

        internal override UrlForm Form => new(UrlForm.Login, Port: 0);

        internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => [];

        internal override string DatabaseOf(ConnectorConfig capture) => "";
    }
}
