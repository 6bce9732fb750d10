using Millrace.Base.Config;

namespace Millrace.Credentials.Http;

/// <summary>
/// What an object store gets from its user, a connector or tiered storage: its connections, and the exceptions by which
/// that user's runtime decides whether to retry.
/// </summary>
public interface IStoreContext
{
    HttpFactory Http { get; }

    /// <summary>The time for one request, including its upload.</summary>
    TimeSpan RequestTimeout => TimeSpan.FromMinutes(5);

    /// <summary>The exception for a property that does not fit the others.</summary>
    Exception Invalid(ConfigDefinition property, string problem);

    /// <summary>The exception for a failure that lasts until an operator acts.</summary>
    Exception Refused(string problem, string remedy, Exception? cause = null);

    /// <summary>The exception for a transient failure.</summary>
    Exception Unavailable(string problem, Exception cause);
}
