using System.Collections.Immutable;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Groups.Streams;

/// <summary>
/// A subtopology resolved against the existing topics: its task count and its topics' partition counts.
/// </summary>
internal sealed record ConfiguredSubtopology(int Tasks, StreamsGroupTopologyValue.Subtopology Topics)
{
    public bool IsStateful => Topics.StateChangelogTopics.Count > 0;
}

/// <summary>A topology resolved against the existing topics. Immutable.</summary>
/// <param name="Epoch">The topology epoch.</param>
/// <param name="Subtopologies">The subtopologies by id; empty if they cannot be resolved from the topics.</param>
internal sealed record ConfiguredTopology(
    int Epoch, ImmutableSortedDictionary<string, ConfiguredSubtopology> Subtopologies)
{
    /// <summary>The reason why tasks cannot be assigned yet, or null.</summary>
    public StreamsStatus? Problem { get; init; }

    /// <summary>The message for <see cref="Problem"/> or <see cref="Refusal"/>.</summary>
    public string Detail { get; init; } = "";

    /// <summary>The error to return if the topology is invalid.</summary>
    public ErrorCode Refusal { get; init; }

    /// <summary>Internal topics that are to be created.</summary>
    public IReadOnlyList<CreateTopicsRequest.CreatableTopic> MissingTopics { get; init; } = [];

    public bool IsReady => Problem is null && Refusal == ErrorCode.None;

    public bool HasTask(TaskId task) =>
        Subtopologies.TryGetValue(task.SubtopologyId, out var subtopology)
        && task.Partition >= 0 && task.Partition < subtopology.Tasks;
}
