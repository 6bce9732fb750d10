namespace Millrace.Connect.Transforms;

/// <summary>One step that each record goes through before it is written. Owned by one task.</summary>
internal interface ITransform
{
    /// <summary>Returns the transformed record; null drops it.</summary>
    ConnectRecord? Apply(ConnectRecord record);

    /// <summary>
    /// Maps a row's topic and key to those of all its records. Returns the same instance if both are unchanged; null if
    /// they depend on more than that, or if a delete may leave no tombstone.
    /// </summary>
    ConnectRecord? Locate(ConnectRecord row) => null;
}

/// <summary>Kafka Connect's Filter: drops every record that matches its predicate.</summary>
internal sealed class DropRecords : ITransform
{
    public ConnectRecord? Apply(ConnectRecord record) => null;
}
