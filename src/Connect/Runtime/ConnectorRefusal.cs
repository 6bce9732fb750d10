namespace Millrace.Connect.Runtime;

/// <summary>Why the worker did not carry out a request.</summary>
public sealed record ConnectorRefusal(RefusalKind Kind, string Message)
{
    /// <summary>Whether another change has come first, so that the request may succeed if it is planned again.
    /// </summary>
    public bool IsOutdated { get; init; }

    /// <summary>The shown names of the properties that have failed validation; null for any other refusal.</summary>
    public IReadOnlyList<string>? InvalidProperties { get; init; }
}

public enum RefusalKind
{
    /// <summary>The request or the configuration is malformed.</summary>
    Invalid,

    /// <summary>The connector, or a table that the request names, does not exist.</summary>
    NotFound,

    /// <summary>The connector's state or origin does not allow the request.</summary>
    Conflict,

    /// <summary>The configuration is too large to store.</summary>
    TooLarge,

    /// <summary>The cluster or the source database failed.</summary>
    Failed,

    /// <summary>The caller lacks a permission.</summary>
    Forbidden,
}
