using Millrace.Base.Config;

namespace Millrace.Core.Share;

/// <summary>
/// share.auto.offset.reset: <c>latest</c>, <c>earliest</c>, or <c>by_duration:</c> followed by an ISO 8601 duration
/// whose largest unit is days, as in Java.
/// </summary>
/// <param name="Kind">The reset strategy.</param>
/// <param name="DurationMs">How far back <c>by_duration</c> starts.</param>
internal readonly record struct ShareOffsetReset(ShareOffsetResetKind Kind, long DurationMs = 0)
{
    private const string ByDuration = "by_duration:";

    public static bool TryParse(string text, out ShareOffsetReset reset)
    {
        reset = default;
        switch (text.ToLowerInvariant())
        {
            case "latest":
                return true;
            case "earliest":
                reset = new ShareOffsetReset(ShareOffsetResetKind.Earliest);
                return true;
            case var other when other.StartsWith(ByDuration, StringComparison.Ordinal):
                if (!Iso8601.TryParseDuration(text[ByDuration.Length..].ToUpperInvariant(), out var duration))
                    return false;
                reset = new ShareOffsetReset(ShareOffsetResetKind.ByDuration, duration);
                return true;
            default:
                return false;
        }
    }
}

/// <summary>Where a share group starts in a partition for which it has no start offset.</summary>
internal enum ShareOffsetResetKind
{
    Latest,
    Earliest,
    ByDuration,
}
