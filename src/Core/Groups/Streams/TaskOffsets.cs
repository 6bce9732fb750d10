namespace Millrace.Core.Groups.Streams;

/// <summary>
/// The task progress that a member last reported: sums of changelog offsets and of changelog end offsets.
/// </summary>
internal sealed record TaskOffsets(
    IReadOnlyDictionary<TaskId, long> Offsets, IReadOnlyDictionary<TaskId, long> EndOffsets)
{
    public static readonly TaskOffsets None =
        new(new Dictionary<TaskId, long>(), new Dictionary<TaskId, long>());
}
