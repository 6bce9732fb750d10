namespace Millrace.Connect.Sources;

/// <summary>A value in the offsets topic. Only its connector knows what it means. Immutable.</summary>
internal interface ISourceOffset
{
    /// <summary>The state that must be stored atomically with this position; null if the writer's applies.</summary>
    ISourceOffset? State => null;

    /// <summary>For a journal: the time up to which this position has everything; 0 if it is not known.</summary>
    long CurrentAtMs => 0;

    byte[] ToJson();
}
