using System.Collections.Immutable;
using Millrace.Core.Coordinators;

namespace Millrace.Core.Groups.Share;

/// <summary>
/// Requests that the share coordinator initialize share-partition states without a start offset. The shell reports the
/// initialized ones to <see cref="ShareGroups.CompleteInitialize"/>.
/// </summary>
internal sealed record InitializeShareStates(string GroupId, int StateEpoch, ImmutableArray<SharedTopic> Topics)
    : CoordinatorMessage;
