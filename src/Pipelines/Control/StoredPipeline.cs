using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>A pipeline as its connectors have it when this is created.</summary>
internal sealed class StoredPipeline
{
    private readonly IConnectors _connectors;

    /// <exception cref="PipelineException">There is no such pipeline.</exception>
    public StoredPipeline(IConnectors connectors, string name)
        : this(connectors, new PipelineStates(connectors).Of(name))
    {
    }

    public StoredPipeline(IConnectors connectors, PipelineStatus status)
    {
        _connectors = connectors;
        Status = status;
        Sink = connectors.Properties(status.Name) ?? new Dictionary<string, string>();
        Capture = connectors.Properties(Status.Capture) ?? new Dictionary<string, string>();
    }

    /// <param name="tables">The full names of its tables.</param>
    /// <param name="problem">Why it does not follow its database; null if it does.</param>
    public StoredPipeline(IConnectors connectors, SqlSource source, IEnumerable<string> tables, string? problem)
    {
        _connectors = connectors;
        IsOfSql = true;
        Sink = source.AsSink();
        Capture = connectors.Properties(source.Capture) ?? new Dictionary<string, string>();
        var state = problem is null ? PipelineStatus.Following : PipelineStatus.Failed;
        var address = PipelineDefinition.Of(Sink, Capture).Source.Address;
        Status = new PipelineStatus(source.Reader, state, address, Target: "", source.Capture)
        {
            Tables = [.. tables.Select(name => new PipelineTable(name, Topic: null))],
            Problem = problem,
        };
    }

    public bool IsOfSql { get; }

    /// <summary>For a source in SQL, whether another one has its capture.</summary>
    public bool HasSqlSibling { get; init; }

    public string Name => Status.Name;

    public PipelineStatus Status { get; }

    /// <summary>The sink's properties, with their secrets masked; none if it has just been deleted.</summary>
    public IReadOnlyDictionary<string, string> Sink { get; }

    /// <summary>The same of the capture; none if it has been deleted.</summary>
    public IReadOnlyDictionary<string, string> Capture { get; }

    public PipelineDefinition Definition => field ??= PipelineDefinition.Of(Sink, Capture);

    public TargetProperties Pair =>
        new(_connectors.Plugins.SourceOf(Status.Source), _connectors.Plugins.TargetOf(Status.Target));

    /// <summary>The other pipelines of its capture.</summary>
    public IEnumerable<string> Siblings => _connectors.States.Select(it => it.Name).Where(other => other != Name
        && _connectors.Properties(other)?.GetValueOrDefault(PipelineSettings.CaptureProperty) == Status.Capture);

    /// <summary>Another reader of its capture, as the subject of a sentence; null if there is none.</summary>
    public string? OtherReader =>
        (IsOfSql ? HasSqlSibling : Capture.ContainsKey(CaptureProperties.UsedBySql.Name)) ? "a source in SQL"
        : Siblings.Select(name => $"pipeline {name}").FirstOrDefault();
}
