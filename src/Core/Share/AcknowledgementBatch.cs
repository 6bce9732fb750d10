namespace Millrace.Core.Share;

/// <summary>Acknowledgements for a range of offsets: one type for the whole range, or one per offset.</summary>
internal readonly record struct AcknowledgementBatch(
    long FirstOffset, long LastOffset, IReadOnlyList<sbyte> Types)
{
    public AcknowledgeType TypeOf(long offset) =>
        (AcknowledgeType)(Types.Count == 1 ? Types[0] : Types[(int)(offset - FirstOffset)]);

    /// <summary>
    /// Whether a partition's batches are well formed: ascending, not inverted, each with one known type or one per
    /// offset. Renew is valid only if the request declares it.
    /// </summary>
    public static bool AreValid(IReadOnlyList<AcknowledgementBatch> batches, bool mayRenew)
    {
        var previous = -1L;
        var highest = (sbyte)(mayRenew ? AcknowledgeType.Renew : AcknowledgeType.Reject);
        foreach (var (first, last, types) in batches)
        {
            if (first > last || first < previous || types.Count == 0)
                return false;
            if (types.Count > 1 && types.Count - 1 != last - first)
                return false;
            if (types.Any(type => type < 0 || type > highest))
                return false;
            previous = last;
        }

        return true;
    }
}
