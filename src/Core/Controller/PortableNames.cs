using Millrace.Protocol;

namespace Millrace.Core.Controller;

/// <summary>
/// The names of topics that the portable back end refuses, because a partition's directory is named after its topic.
/// The usual file systems of Windows and macOS ignore case, and Windows reserves the names of devices.
/// </summary>
internal static class PortableNames
{
    /// <summary>These are taken also before their topics exist.</summary>
    private static readonly string[] Internal =
        [TopicName.ClusterMetadata, TopicName.ConsumerOffsets, TopicName.TransactionState, TopicName.ShareGroupState];

    /// <summary>Returns null if a topic may have the name beside the others.</summary>
    public static ApiError? WhatIsWrong(string name, IEnumerable<string> others)
    {
        if (name.Split('.') is [var first, _, ..] && IsDevice(first.ToUpperInvariant()))
        {
            return new ApiError(ErrorCode.InvalidTopic,
                $"'{name}' cannot name a directory: Windows reserves '{first}' before a dot. Choose another name.");
        }

        var similar = others.Concat(Internal)
            .FirstOrDefault(other => other != name && other.Equals(name, StringComparison.OrdinalIgnoreCase));
        return similar is null ? null : new ApiError(ErrorCode.InvalidTopic,
            $"'{name}' collides with '{similar}': names that differ only in case would share a directory on Windows "
            + "and macOS. Choose another name.");
    }

    private static bool IsDevice(string name) => name is "CON" or "PRN" or "AUX" or "NUL"
        or ['C', 'O', 'M', >= '0' and <= '9'] or ['L', 'P', 'T', >= '0' and <= '9'];
}
