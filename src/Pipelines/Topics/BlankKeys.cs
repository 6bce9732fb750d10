using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// A table that has had a key has a compacted topic, which refuses a record without one. There such a record gets
/// bytes that the converter reads as null. Owned by one task.
/// </summary>
internal sealed class BlankKeys(RequestRouter router, ConnectorConfig capture)
{
    private readonly TableCompaction? _compaction = TableCompaction.Of(capture);

    /// <summary>The topics that have got a key. One that is yet to be created will be compacted.</summary>
    private readonly HashSet<string> _keyed = [];
    private readonly Dictionary<string, bool> _isCompacted = [];

    public static bool Includes(byte[] key) => key is [(byte)'{' or (byte)'n', .., (byte)' ' or (byte)'\t'];

    /// <summary>Returns null if the change can be written as it is.</summary>
    public async ValueTask<byte[]?> ForAsync(ChangeEntry change, CancellationToken cancellation)
    {
        if (!change.Record.KeyBytes.IsNull)
        {
            _keyed.Add(change.Topic);
            return null;
        }
        if (!_isCompacted.TryGetValue(change.Topic, out var isCompacted))
        {
            var policy = await router.SettingAsync(change.Topic, "cleanup.policy", cancellation);
            isCompacted = policy?.Contains("compact", StringComparison.Ordinal) ?? _keyed.Contains(change.Topic);
            _isCompacted[change.Topic] = isCompacted;
        }
        return isCompacted ? _compaction?.NewBlankKey() : null;
    }
}
