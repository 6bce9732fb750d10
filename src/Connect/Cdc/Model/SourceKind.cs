using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Config;
using Millrace.Protocol;

namespace Millrace.Connect.Cdc.Model;

/// <summary>What the CDC core needs to know about a database product. Stateless.</summary>
internal abstract class SourceKind
{
    /// <summary>The product's name in messages, such as MySQL.</summary>
    public abstract string Product { get; }

    public abstract SourceProperties Properties { get; }

    /// <summary>The prefixes of the include and exclude lists that match a table's schema and its name.</summary>
    public virtual (string Schema, string Table) Lists => ("database", "table");

    /// <summary>The remedy for a database that cannot be reached.</summary>
    public virtual string UnreachableRemedy => $"start {Product}, or correct database.hostname and database.port";

    /// <summary>The product in an error about the connection, with its address if the driver omits that.</summary>
    public virtual string Describe(ConnectorConfig config) => Product;

    /// <summary>Debezium's source partition, under which the position is stored.</summary>
    public virtual JsonObject Partition(ConnectorConfig config) =>
        new() { ["server"] = config[CaptureProperties.TopicPrefix] };

    /// <summary>The hosts, without ports, that the connector reaches.</summary>
    public virtual IEnumerable<string> Hosts(ConnectorConfig config) => [config.All["database.hostname"]];

    /// <summary>Reads a stored position, ours or Debezium's.</summary>
    /// <exception cref="FormatException">It is none; the message says what a position needs.</exception>
    public abstract LogPosition ParsePosition(JsonObject offset);

    /// <summary>Whether Debezium stored the position before its snapshot was complete.</summary>
    public virtual bool IsInSnapshot(JsonObject offset) => offset["snapshot"]?.ToString() is not (null or "false")
        && !string.Equals(offset["snapshot"]!.ToString(), "incremental", StringComparison.OrdinalIgnoreCase)
        && offset["snapshot_completed"]?.ToString() != "true";

    /// <summary>The condition that selects a table's rows for the initial snapshot; null for all.</summary>
    public virtual string? SnapshotFilter(ConnectorConfig config, SourceTable table) => null;

    /// <summary>Where a first start without a snapshot begins; null for the end of the log.</summary>
    public virtual LogPosition? FirstPosition(ConnectorConfig config) => null;

    /// <summary>Why the events cannot be compared with the tables; null if they can.</summary>
    public virtual ConnectorException? WhyUnverifiable(ConnectorConfig config) => null;

    /// <summary>Creates a source block. Snapshot rows are written with its fields as they are then.</summary>
    public abstract SourceBlock NewSourceBlock(ConnectorConfig config, LogPosition at);

    /// <summary>Connects and logs in.</summary>
    public abstract Task<ISourceDatabase> OpenAsync(SourceContext context, CancellationToken cancellation);

    /// <summary>Returns the problem and remedy of a driver's error that the user must fix; otherwise null.</summary>
    public abstract ConnectorException? Explain(Exception error, ConnectorConfig config);

    /// <summary>
    /// Whether an error that <see cref="Explain"/> does not know may pass, as a lost connection does.
    /// </summary>
    public virtual bool IsRetriable(Exception error) =>
        error is IOException or TimeoutException or System.Net.Sockets.SocketException;

    /// <summary>Creates a context, with the tables that signals have added to the stored position.</summary>
    public SourceContext ContextOf(ConnectorConfig config, CaptureOffset? stored = null,
        ConnectorFindings? findings = null, Action<Notice>? log = null)
    {
        findings ??= new ConnectorFindings();
        log ??= _ => { };
        var tables = new TableRules(config, Lists) { Found = finding => findings.Add(finding, log) };
        foreach (var added in stored?.Queue.AddedTables ?? [])
            tables.Add(added);
        return new SourceContext(config, tables, findings, log);
    }

    /// <summary>Connects for a command or a request, which does not retry.</summary>
    /// <exception cref="ConnectorException">The database cannot be reached, or refuses.</exception>
    public async Task<ISourceDatabase> ConnectAsync(SourceContext context, CancellationToken cancellation)
    {
        try
        {
            return await OpenAsync(context, cancellation);
        }
        catch (Exception e) when (e is not (OperationCanceledException or ConfigException or ConnectorException))
        {
            throw FailureOf(e, context.Config);
        }
    }

    /// <summary>The problem and remedy of any error.</summary>
    public ConnectorException FailureOf(Exception error, ConnectorConfig config) =>
        error as ConnectorException ?? Explain(error, config) ?? (IsRetriable(error)
            ? new ConnectorException($"cannot reach {Describe(config)}: {error.Message}", UnreachableRemedy, error)
            : new ConnectorException($"{Product} has refused: {error.Message}", "see the server's log", error));
}

/// <summary>What a source gets from the core. Any thread may use it.</summary>
/// <param name="Config">The connector's properties.</param>
/// <param name="Tables">Chooses the tables and builds their schemas.</param>
/// <param name="Findings">Receives warnings for the connector's status.</param>
/// <param name="Log">Receives log lines.</param>
internal sealed record SourceContext(
    ConnectorConfig Config, TableRules Tables, ConnectorFindings Findings, Action<Notice> Log);
