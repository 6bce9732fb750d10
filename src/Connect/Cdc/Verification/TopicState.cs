using Millrace.Connect.Io;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>
/// The rows that result from replaying a topic, by key digest. Each keeps its earlier versions while a query may still
/// see them. Owned by one task.
/// </summary>
/// <param name="start">The transactions already visible when the topic is read; older versions are not kept.</param>
internal sealed class TopicState(IVisibleTransactions start, DigestStore store)
{
    private readonly DigestMap<RowVersion> _rows = store.NewMap<RowVersion>();
    private readonly Dictionary<UInt128, List<RowVersion>> _earlier = [];
    private IVisibleTransactions _seen = start;

    /// <summary>Applies a record of the topic.</summary>
    public void Apply(UInt128 key, RowVersion version)
    {
        var row = _rows.Find(key);
        if (version.Transaction == 0 && row?.IsSame(version) == true)
            return; // A snapshot record repeats a known row.
        if (version.Transaction != 0 && !_seen.Sees(version.Transaction))
        {
            if (!_earlier.TryGetValue(key, out var earlier))
                _earlier[key] = earlier = [];
            earlier.Add(row ?? RowVersion.None);
        }
        _rows.Set(key, version with { IsFound = row is { IsFound: true } });
    }

    /// <summary>Removes the rows of one table, or all if <paramref name="table"/> is negative.</summary>
    public void Truncate(uint transaction, int table = -1)
    {
        foreach (var (key, _) in _rows.Entries().Where(row => table < 0 || row.Value.Table == table))
            Apply(key, RowVersion.None with { Transaction = transaction });
    }

    /// <summary>Whether <see cref="At"/> has found the key before.</summary>
    public bool WasFound(UInt128 key) => _rows.Find(key) is { IsFound: true };

    /// <summary>Returns the row version that a query saw, or <see cref="RowVersion.None"/>.</summary>
    public RowVersion At(UInt128 key, IVisibleTransactions seen)
    {
        if (_rows.Find(key) is not { } version)
            return RowVersion.None;
        _rows.Set(key, version with { IsFound = true });
        var earlier = _earlier.GetValueOrDefault(key);
        for (var i = (earlier?.Count ?? 0) - 1; i >= 0 && IsUnseen(version, seen); i--)
            version = earlier![i];
        return IsUnseen(version, seen) ? RowVersion.None : version;
    }

    /// <summary>Discards old row versions, given that later queries see at least <paramref name="seen"/>.</summary>
    public void Forget(IVisibleTransactions seen)
    {
        _seen = seen;
        foreach (var (key, versions) in _earlier)
        {
            if (!IsUnseen(_rows.Find(key) ?? RowVersion.None, seen))
                _earlier.Remove(key);
            else if (versions.FindLastIndex(v => !IsUnseen(v, seen)) is var newest and > 0)
                versions.RemoveRange(0, newest);
        }
    }

    /// <summary>Rows that no query has found although they were there before <paramref name="start"/> and have not
    /// changed since.</summary>
    public IEnumerable<RowVersion> NotFound(IVisibleTransactions start) => _rows.Values
        .Where(row => !row.IsFound && row.Exists && !IsUnseen(row, start));

    private static bool IsUnseen(in RowVersion version, IVisibleTransactions seen) =>
        version.Transaction != 0 && !seen.Sees(version.Transaction);

    /// <summary>The version of a row that one record produced.</summary>
    /// <param name="Digest">The digest of the row's values.</param>
    /// <param name="Shape">Identifies the columns that the digest covers.</param>
    /// <param name="Transaction">The ID of the writing transaction; 0 for a snapshot row, which every query
    /// sees.</param>
    internal record struct RowVersion(UInt128 Digest, int Shape, uint Transaction)
    {
        public static RowVersion None => new(default, -1, 0);

        public readonly bool Exists => Shape >= 0;

        /// <summary>The index of its table among those that share the topic; negative if that is not known.</summary>
        public int Table { get; init; }

        /// <summary>The record's partition.</summary>
        public int Partition { get; init; }

        public long Offset { get; init; }

        public bool IsFound { get; init; }

        public readonly bool IsSame(in RowVersion other) => Digest == other.Digest && Shape == other.Shape;
    }
}
