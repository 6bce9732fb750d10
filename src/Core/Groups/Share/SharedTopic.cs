using System.Collections.Immutable;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Groups.Share;

/// <summary>A topic and those of its partitions for which the share coordinator keeps state.</summary>
internal sealed record SharedTopic(Uuid TopicId, string Name, ImmutableSortedSet<int> Partitions);
