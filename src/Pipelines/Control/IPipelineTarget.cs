using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>A sink that can give its target the tables of a source database.</summary>
public interface IPipelineTarget
{
    ISchemaCopier Copier { get; }
}

/// <summary>
/// What a pipeline does in its target besides writing rows. Failures are a <see cref="ConnectorException"/>, or a
/// SinkUnavailableException if they may pass. A database is given as the configuration of a sink that writes to it.
/// </summary>
public interface ISchemaCopier
{
    /// <summary>Plans the target's tables and checks them, without changing anything.</summary>
    Task<SchemaPlan> PlanAsync(DatabasePair pair, CancellationToken cancellation);

    /// <summary>Runs <see cref="SchemaPlan.Before"/>.</summary>
    Task CreateAsync(ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation);

    /// <summary>Runs <see cref="SchemaPlan.After"/>, apart from what an earlier attempt has done.</summary>
    Task FinishAsync(ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation);
}

public sealed record DatabasePair(ConnectorConfig Source, ConnectorConfig Target, TableSelection Selection);
