using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Credentials.Http;

namespace Millrace.Connect.Sinks;

/// <summary>Lets a sink's object store reach the allowed hosts, and fail as the runtime of sinks expects.</summary>
public sealed class SinkStoreContext(ConnectorContext connector) : IStoreContext
{
    public HttpFactory Http => connector.Http;

    public Exception Invalid(ConfigDefinition property, string problem) => new ConfigException(property, null, problem);

    public Exception Refused(string problem, string remedy, Exception? cause = null) =>
        new ConnectorException(problem, remedy, cause);

    public Exception Unavailable(string problem, Exception cause) => new SinkUnavailableException(problem, cause);
}
