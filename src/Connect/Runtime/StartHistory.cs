namespace Millrace.Connect.Runtime;

/// <summary>What one attempt of a connector passes on to the next. Attempts run one after the other.</summary>
internal sealed class StartHistory
{
    /// <summary>The connector has waited for a migration and has not started since. The migration may be half done, so
    /// missing keys and privileges are waited for too.</summary>
    public bool AwaitsMigration { get; set; }

    /// <summary>It has waited for its first table, so all rows of its tables are younger than its start.</summary>
    public bool AwaitsTables { get; set; }

    /// <summary>The last attempt's stream failed at a position where the publication did not exist.</summary>
    public bool LackedPublication { get; set; }
}
