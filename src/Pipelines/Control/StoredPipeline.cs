using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Captures;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>A pipeline as its connectors have it when this is created.</summary>
internal sealed class StoredPipeline
{
    private readonly IConnectors _connectors;
    private readonly CaptureRows? _rows;

    /// <exception cref="PipelineException">There is no such pipeline.</exception>
    public StoredPipeline(IConnectors connectors, string name)
        : this(connectors, new PipelineStates(connectors).Of(name))
    {
    }

    public StoredPipeline(IConnectors connectors, PipelineStatus status)
    {
        _connectors = connectors;
        _rows = connectors.RowsOf(status.Capture);
        Status = status;
        Sink = connectors.Properties(status.Name) ?? new Dictionary<string, string>();
        Capture = CaptureOf(status.Name);
    }

    /// <param name="tables">The full names of its tables.</param>
    /// <param name="problem">Why it does not follow its database; null if it does.</param>
    public StoredPipeline(IConnectors connectors, SqlSource source, IEnumerable<string> tables, string? problem)
    {
        _connectors = connectors;
        _rows = connectors.RowsOf(source.Capture);
        IsOfSql = true;
        Sink = source.AsSink();
        Capture = CaptureOf(source.Reader);
        var state = problem is null ? PipelineStatus.Following : PipelineStatus.Failed;
        var address = PipelineDefinition.Of(Sink, Capture).Source.Address;
        Status = new PipelineStatus(source.Reader, state, address, Target: "", source.Capture)
        {
            Tables = [.. tables.Select(name => new PipelineTable(name, Topic: null))],
            Problem = problem,
            Findings = [.. connectors.States.Where(it => it.Name == source.Capture)
                .SelectMany(it => it.Findings.Prepend(it.Failure)).OfType<Finding>()],
        };
    }

    public bool IsOfSql { get; }

    /// <summary>For a source in SQL, the readers of the others that have its capture.</summary>
    public IReadOnlyList<string> SqlSiblings { get; init; } = [];

    public string Name => Status.Name;

    public PipelineStatus Status { get; }

    /// <summary>The sink's properties, with their secrets masked; none if it has just been deleted.</summary>
    public IReadOnlyDictionary<string, string> Sink { get; }

    /// <summary>The same of the capture, with this reader's own tables and masks; none if it is deleted.</summary>
    public IReadOnlyDictionary<string, string> Capture { get; }

    public PipelineDefinition Definition => field ??= PipelineDefinition.Of(Sink, Capture);

    /// <summary>The record of its capture.</summary>
    public CaptureRecord Record => field ??= CaptureStore.RecordOf(
        _connectors.Plugins, Status.Capture, _connectors.Plugins.SourceOf(Status.Source), _rows);

    /// <summary>The version of that record; null if the capture is deleted, or hidden from the caller.</summary>
    public long? Version => _rows?.Version;

    public TargetProperties Pair =>
        new(_connectors.Plugins.SourceOf(Status.Source), _connectors.Plugins.TargetOf(Status.Target))
        {
            HasDocumentRows = Sink.ContainsKey(PipelineSettings.DocumentsProperty),
        };

    /// <summary>The other pipelines of its capture.</summary>
    public IEnumerable<string> Siblings => _connectors.States.Select(it => it.Name).Where(other => other != Name
        && _connectors.Properties(other)?.GetValueOrDefault(PipelineSettings.CaptureProperty) == Status.Capture);

    /// <summary>Another reader of its capture, as the subject of a sentence; null if there is none.</summary>
    public string? OtherReader =>
        (IsOfSql ? SqlSiblings.Count > 0 : Capture.ContainsKey(CaptureProperties.UsedBySql.Name)) ? "a source in SQL"
        : Siblings.Select(name => $"pipeline {name}").FirstOrDefault();

    private IReadOnlyDictionary<string, string> CaptureOf(string reader) =>
        _rows is null ? new Dictionary<string, string>() : ReaderLists.PropertiesFor(_rows.Capture, reader);
}
