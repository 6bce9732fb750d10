using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>The checks of a source connector, as they apply to a pipeline or to SQL.</summary>
internal sealed class CaptureChecks(IConnectors connectors, ConnectorConfig capture)
{
    public const string CascadeFinding = "foreign_key_cascade", TopicsFinding = "topics_exist";

    /// <summary>Findings of the connectors that do not apply to a pipeline, or that its own checks repeat.</summary>
    private static readonly string[] Irrelevant =
    [
        "topic_missing", "toast", "no_key", "no_table", "no_tables", "pattern_without_table", "pattern_without_column",
        "not_capturable", "stats_privilege", "position_unknown", "deferrable_key",
    ];

    /// <summary>What another login or further tables can lack. The other findings are about the capture's state.
    /// </summary>
    private static readonly string[] OfRightsAndTables =
    [
        "refused", "replication_privilege", "replication_client", "replication_slave", "select_privilege",
        "definition_privilege", "publication_privilege", "row_security", "replica_identity", "topic_collision",
        "wal_level", "log_bin", "binlog_format", "binlog_row_image", CascadeFinding,
    ];

    public CaptureReader Reader { get; init; } = CaptureReader.Pipeline;

    public bool IgnoresCascades { get; init; }

    /// <summary>Whether the target takes --follow-cascades.</summary>
    public bool MayFollowCascades { get; init; }

    /// <summary>Whether a table has no key, which the caller reports.</summary>
    public bool LacksKey { get; init; }

    /// <param name="remedy">Null for that of a new login.</param>
    /// <exception cref="ConnectorException">The source cannot be reached, or refuses the login.</exception>
    public async Task ConnectAsync(string? remedy, CancellationToken cancellation)
    {
        try
        {
            await connectors.Plugins.Of(capture.Given).CheckConnectionAsync(capture, cancellation);
        }
        catch (ConnectorException refused)
        {
            throw new ConnectorException($"cannot use the source: {refused.Problem}",
                refused.InnerException is NotSupportedException ? refused.Remedy
                : remedy ?? "check the host, port, database, user and password of the source. The database must exist",
                refused)
            { Code = PipelineException.UnusableSource };
        }
    }

    public static Finding OfExistingTopics(List<string> names, CaptureReader reader) => new(TopicsFinding,
        $"these topics exist already, so {reader.Copy} would get any records in them: {NameList.Of(names)}",
        $"{reader.RenameRemedy}, or delete each topic, as with 'millrace topic delete {names[0]}'. "
        + "First stop its consumers, because they can create it again");

    /// <summary>The findings for a new reader.</summary>
    public async Task<List<Finding>> OfAsync(CaptureChoice choice, CancellationToken cancellation) =>
    [
        .. choice.Hints,
        .. await (choice.Shared is null ? OfNewAsync(cancellation)
            : choice.MayWiden ? OfJoiningAsync(cancellation) : OfSharedAsync(cancellation)),
    ];

    public async Task<List<Finding>> OfChangedAsync(CancellationToken cancellation) =>
        (await PreflightAsync(cancellation)).FindAll(it => OfRightsAndTables.Contains(it.Name));

    private async Task<List<Finding>> OfNewAsync(CancellationToken cancellation)
    {
        var found = (await PreflightAsync(cancellation))
            .ConvertAll(it => it.Name == SourceScheme.LogNotKept ? it with { Severity = Severity.Error } : it);
        using var topics = new PipelineTopics(capture, connectors.BootstrapServers);
        if (await topics.NamesAsync(cancellation) is [_, ..] names)
            found.Add(OfExistingTopics(names, Reader));
        return found;
    }

    private async Task<List<Finding>> OfJoiningAsync(CancellationToken cancellation) =>
        (await PreflightAsync(cancellation)).FindAll(it => OfRightsAndTables.Contains(it.Name) || ConcernsEvents(it));

    /// <summary>Its first reader may not have minded cascades.</summary>
    private async Task<List<Finding>> OfSharedAsync(CancellationToken cancellation) =>
        !connectors.Plugins.SourceOf(capture).HidesCascades ? []
        : (await PreflightAsync(cancellation)).FindAll(it => it.Name == CascadeFinding);

    private async Task<List<Finding>> PreflightAsync(CancellationToken cancellation) =>
    [
        .. (await connectors.Plugins.Of(capture.Given)
            .PreflightAsync(capture, connectors.BootstrapServers, cancellation))
            .Where(it => !Irrelevant.Contains(it.Name) || ConcernsEvents(it))
            .Where(it => !(LacksKey && it.Name == "replica_identity"))
            .Where(it => !(Reader == CaptureReader.Pipeline && it.Name == "storage_engine"))
            .Select(Reworded),
    ];

    /// <summary>Our targets keep an unchanged value, but the readers of a stream's topics may not.</summary>
    private bool ConcernsEvents(Finding finding) =>
        finding.Name == "toast" && JournalProperties.EventsOf(capture.Given) is not null;

    private Finding Reworded(Finding finding)
    {
        var follow = MayFollowCascades ? "give --follow-cascades; or " : "";
        if (finding.Name == CascadeFinding && !IgnoresCascades)
            return finding.With(follow + Reader.CascadeRemedy) with { Severity = Severity.Error };
        return connectors.Plugins.SourceOf(capture).RemedyForLeftover(finding, capture) is { } remedy
            ? finding with { Cure = $"{Reader.RenameRemedy}. {remedy}" }
            : finding;
    }
}
