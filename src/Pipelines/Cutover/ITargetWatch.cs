namespace Millrace.Pipelines.Cutover;

/// <summary>Finds out who writes some tables of a target, without reading their rows. Its disposal ends it.</summary>
internal interface ITargetWatch : IAsyncDisposable
{
    /// <summary>Replaces any earlier watch of the pipeline.</summary>
    Task StartAsync(CancellationToken cancellation);

    /// <summary>Returns the writers since the start, by the tables' full names in the source.</summary>
    Task<Dictionary<string, TableWriters>> EndAsync(CancellationToken cancellation);
}

internal enum TableWriters
{
    Unknown,

    /// <summary>At most the pipeline.</summary>
    NoOthers,

    /// <summary>The table was written, perhaps by the pipeline.</summary>
    Some,

    Others,
}
