namespace Millrace.Connect.Postgres;

/// <summary>Ends an attempt of the connector that has not failed: the next can do what this one can't.</summary>
internal sealed class RestartException(string why) : Exception(why)
{
    /// <summary>From now on the server is to send no transaction before its commit.</summary>
    public bool NeedsWholeTransactions { get; init; }
}
