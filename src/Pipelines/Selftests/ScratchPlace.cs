using System.Collections.Concurrent;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Selftests;

/// <summary>
/// The connectors that <c>replicate</c> would derive for a URL, confined to one schema or prefix. Owned by one task.
/// Invariant: a table is written or dropped only after the sink has named a place for it that has the scratch name.
/// </summary>
internal sealed class ScratchPlace
{
    private readonly List<JournalTable> _tables = [];
    private bool _isCreated;

    public ScratchPlace(ConnectorPlugins plugins, DatabaseUrl url, string name)
    {
        Source = plugins.Installed.Where(plugin => plugin.Type == ConnectorType.Source)
            .Select(plugin => plugin.Urls?.Load(plugin.Urls.Schemes[0])).OfType<ISampleSource>().First();
        var pair = new TargetProperties((SourceScheme)Source, (TargetScheme)url.Scheme);
        var options = new PipelineRequest(null, null) { AllowDrops = true };

        // Nothing connects to this source, or to Kafka.
        var origin = DatabaseUrl.OfSource(plugins, $"{pair.Source.Name}://none@source.invalid/none");
        var capture = SourceProperties.Of(plugins, name, origin, options)
            .With([new(JournalProperties.Topic.Name, $"{name}-journal"), new(JournalProperties.Secret.Name, name)]);
        var sink = pair.OfSession(plugins, name, url).With([new(SinkProperties.TopicsRegex, "")])
            .UnionBy(pair.OfReader(name, url, hasSchemas: true), property => property.Key).ToDictionary()
            .With(pair.OfPolicies(options).Given()).With([new(PipelineSettings.ObjectsProperty, "")]);
        sink = Resolved(sink);
        Sink = ((SinkPlugin)plugins.Of(sink)).Sink;
        var config = plugins.Validate(
            sink.With((Sink as IScratchTarget)?.ScratchPropertiesOf(plugins.Validate(sink)) ?? []));
        if (config.ToleratesErrors || !Sink.IsKeyed(config))
            throw new Connect.ConnectorException(
                "with this URL the target skips errors or gets a list of changes, so it would not equal its source",
                "give the parameters of a copy by keys, as docs/start/pairs.md names them");
        (Prefix, Limits) = (pair.Target.PrefixOf(url) + name, pair.Target.Limits);
        Warnings = new(url.Warnings.Select(finding => finding.Problem));
        Context = new TargetContext(config, plugins.Validate(capture), BootstrapServers: "")
        {
            Source = pair.Source,
            Found = finding =>
            {
                // Some steps have a copy delete or keep rows on purpose.
                if (finding.Name is not (Drops.DeletedFinding or ExtraRowLog.KeptFinding))
                    Warnings.Enqueue(finding.Problem);
            },
            Notes = new MemoryNotes([]),
        };
    }

    public ISampleSource Source { get; }

    public ISink Sink { get; }

    public TargetLimits Limits { get; }

    /// <summary>By the tables' full names. They apply from the next session on.</summary>
    public Dictionary<string, string> Modes { get; } = [];

    public string Name => Context.Config.Name;

    public string Prefix { get; }

    public ConcurrentQueue<string> Warnings { get; }

    /// <summary>That of the latest session.</summary>
    public TargetContext Context { get; private set; }

    /// <summary>Replaces the references to secrets, as a server would.</summary>
    public static Dictionary<string, string> Resolved(Dictionary<string, string> properties) =>
        properties.ToDictionary(it => it.Key, it => ConfigReferences.BuiltIn.Resolve(it.Key, it.Value));

    public string? ModeOf(string table) => Modes.GetValueOrDefault(table);

    public TableRecords NewRecords() => new(Sink, Context.Config);

    /// <summary>Notes a table for the cleanup. A URL's parameters could send its rows to a user's own table.</summary>
    public async Task AdmitAsync(SampleTable table, CancellationToken cancellation)
    {
        if (_tables.Contains(table.Names))
            return;
        var probe = await table.EventsOfAsync([new RowChange { Operation = Operation.Truncate }], cancellation);
        var record = NewRecords().Require(table.Names, probe[0]);
        await using var task = await Sink.OpenAsync(SinkWriter.ContextOf(Context), cancellation);
        var place = task.TargetOf(NewRecords().RoutedTopicOf(table.Names), record?.Source);
        var isOwn = place is { IsRouted: false }
            && place.Stored.Split(',').All(part => part.Contains(Name, StringComparison.OrdinalIgnoreCase));
        SelftestException.Require(isOwn, $"the URL's parameters send rows to {place?.Stored ?? "an unknown place"}, "
            + "outside the scratch place. Remove those parameters for the test");
        _tables.Add(table.Names);
    }

    public async Task CreateAsync(CancellationToken cancellation)
    {
        if (Sink is IScratchTarget own)
            await own.CreateScratchAsync(Context.Config, cancellation);
        _isCreated = true;
    }

    /// <summary>Earlier sessions keep their own notes, as if they had lost their connection to Kafka.</summary>
    public async Task<ITarget> OpenAsync(CancellationToken cancellation)
    {
        Context = Context with { Notes = new MemoryNotes(new(((MemoryNotes)Context.Notes).Texts)) };
        var target = await SinkTarget.OpenAsync(Sink, Context, cancellation);
        var plan = new TablePlans(Context.Config.Given) { ModeOf = ModeOf };
        return Modes.Count == 0 ? target : new RuleStage(target, plan, Context, Sink, source: null);
    }

    public async Task RemoveAsync(CancellationToken cancellation)
    {
        if (!_isCreated)
            return;
        if (Sink is not ITargetFactory)
        {
            await DropTablesAsync(cancellation);
            await SinkTarget.ForgetAsync(Sink, Context, cancellation);
        }
        if (Sink is IScratchTarget own)
            await own.RemoveScratchAsync(Context.Config, _tables, cancellation);
    }

    private async Task DropTablesAsync(CancellationToken cancellation)
    {
        var records = NewRecords();
        await using var writer = new SinkWriter(Sink, Context, _ => long.MaxValue);
        foreach (var table in _tables)
        {
            await writer.OpenAsync([table.Topic], cancellation);
            var tables = writer.Tables ?? throw new SelftestException("the sink cannot drop tables");
            await tables.DropAsync(records.Describe(table), cancellation);
            writer.Forget(table.Topic);
        }
    }

    private sealed record MemoryNotes(ConcurrentDictionary<string, string> Texts) : ITargetNotes
    {
        public Task<string?> ReadAsync(string name, CancellationToken cancellation) =>
            Task.FromResult(Texts.GetValueOrDefault(name));

        public Task WriteAsync(string name, string text, CancellationToken cancellation) =>
            Task.FromResult(Texts[name] = text);
    }
}
