using Millrace.Backups.Stored;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Tiering;
using Millrace.Client.Routing;
using Millrace.Core.Configs;
using Millrace.Protocol.Wire;

namespace Millrace.Backups.Points;

/// <summary>Reaches the brokers of this cluster, with the rights of the server itself.</summary>
internal interface IBrokerCalls
{
    /// <summary>Sends a request once, and fails if no response comes in time.</summary>
    Task<TResponse> CallAsync<TResponse>(int broker, Request<TResponse> request) where TResponse : IMessage, new();
}

/// <summary>A table that changes all the time, and also has choices of users. A new one is followed by a point.
/// </summary>
/// <param name="ChoicesIn">Returns them for one row.</param>
internal sealed record ChoiceTable(string Topic, Func<TableRow, IEnumerable<string>> ChoicesIn);

/// <summary>The broker in which a <see cref="ClusterBackup"/> runs.</summary>
internal sealed record BackupHost(string ClusterId, NodeMetadata Metadata, TieredStorage Tiering, IBrokerCalls Brokers)
{
    public required bool IsSingleNode { get; init; }

    /// <summary>What tells the data directory from a copy of it.</summary>
    public required string Fingerprint { get; init; }

    /// <summary>The topics of the server's services whose records each point has.</summary>
    public string[] Tables { get; init; } = [];

    /// <summary>Finds the further topics of sources' offsets, given the rows of each of <see cref="Tables"/>.</summary>
    public Func<Func<string, List<TableRow>>, IEnumerable<string>> OffsetTables { get; init; } = _ => [];

    /// <summary>The tables that users change. A change is followed by a point at once.</summary>
    public string[] DefinitionTables { get; init; } = [];

    /// <summary>Null if users change nothing through another table.</summary>
    public ChoiceTable? Choices { get; init; }

    public ClusterReader Reader { get; } = new(Brokers, Metadata);

    public BrokerSettings Settings => Tiering.Setup.Settings;

    public Action<Notice> Log => Tiering.Setup.Log;
}
