using Millrace.Base.Config;
using Millrace.Core.Tiering;
using Millrace.Credentials.Http;

namespace Millrace.Tiering;

/// <summary>The context of tiered storage's store. The operator chooses its address, so every host is allowed.
/// </summary>
internal sealed class RemoteContext : IStoreContext
{
    public static RemoteContext Instance { get; } = new();

    public HttpFactory Http => HttpFactory.Unrestricted;

    public TimeSpan StallTimeout { get; init; } = TimeSpan.FromSeconds(60);

    public bool IsOfOperator => true;

    public Exception Invalid(ConfigDefinition property, string problem) =>
        new FormatException($"{property}: {problem}");

    public Exception Refused(string problem, string remedy, Exception? cause = null) =>
        new RemoteStoreException(new(RemoteError.Refused, $"{problem}. Fix: {remedy}"));

    public Exception Unavailable(string problem, Exception cause) =>
        new RemoteStoreException(new(RemoteError.Unavailable, problem));
}
