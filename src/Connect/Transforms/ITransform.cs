namespace Millrace.Connect.Transforms;

/// <summary>One step that each record goes through before it is written. Owned by one task.</summary>
internal interface ITransform
{
    /// <summary>The record to go on with; null drops it.</summary>
    ConnectRecord? Apply(ConnectRecord record);

    /// <summary>Where all records of a row go, known by its topic and key alone. The same instance if the transform
    /// leaves both as they are; null if they depend on more, or if a delete may leave no tombstone.</summary>
    ConnectRecord? Locate(ConnectRecord row) => null;
}

/// <summary>Kafka Connect's Filter: drops every record that its predicate lets through to it.</summary>
internal sealed class DropRecords : ITransform
{
    public ConnectRecord? Apply(ConnectRecord record) => null;
}
