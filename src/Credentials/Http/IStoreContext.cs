using Millrace.Base.Config;

namespace Millrace.Credentials.Http;

/// <summary>
/// What an object store gets from its user, a connector or tiered storage: its connections, and the exceptions by which
/// that user's runtime decides whether to retry.
/// </summary>
public interface IStoreContext
{
    HttpFactory Http { get; }

    /// <summary>The time after which a request is abandoned. It starts again while a stream is uploaded.</summary>
    TimeSpan StallTimeout => TimeSpan.FromMinutes(5);

    /// <summary>Whether the operator has chosen the address, so that it may get the server's own tokens.</summary>
    bool IsOfOperator => false;

    /// <summary>The exception for a property that does not fit the others.</summary>
    Exception Invalid(ConfigDefinition property, string problem);

    /// <summary>The exception for a failure that lasts until an operator acts.</summary>
    Exception Refused(string problem, string remedy, Exception? cause = null);

    /// <summary>The exception for a transient failure.</summary>
    Exception Unavailable(string problem, Exception cause);
}
