namespace Millrace.Credentials.Http;

/// <summary>A token endpoint gives no token. The message shows no secret.</summary>
public sealed class TokenException(string message, Exception? cause = null) : IOException(message, cause)
{
    /// <summary>The response's HTTP status; null if there is no response.</summary>
    public int? Status { get; init; }

    /// <summary>The wait that the response asks for.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>Whether the same request may succeed later.</summary>
    public bool IsTransient => Status is null or 408 or 429 or >= 500;
}
