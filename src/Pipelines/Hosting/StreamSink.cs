using Millrace.Base.Config;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Hosting;

/// <summary>
/// The sink of a stream. It stores the definition, the rights and the pause, as every pipeline's sink does. It opens
/// no session, because the capture or an <see cref="OwnTopicsTask"/> writes the topics.
/// </summary>
public sealed class StreamSink : ISink
{
    public IEnumerable<ConfigDefinition> Properties => [];

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        if (!TopicOptions.IsStream(config.Given))
            report.Add(SinkProperties.ConnectorClass, StreamScheme.SinkClass, "is only for 'millrace stream'");
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) => [];

    public bool IsKeyed(ConnectorConfig config) => false;

    public Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<Finding>>([]);

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        throw new ConnectorException($"connector {context.Name} has no capture", "create it with 'millrace stream'");
}
