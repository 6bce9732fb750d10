using System.Globalization;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Tiering;

/// <summary>The keys of one partition's objects.</summary>
internal readonly record struct RemoteKeys(Uuid TopicId, int Partition)
{
    public const string Topics = "topics/";

    public string Folder => $"{OfTopic(TopicId)}{Partition}/";

    public string Manifests => Folder + "manifest/";

    /// <summary>The folder of segments, indexes and pages, which sort by their base offsets.</summary>
    public string Data => Folder + "data/";

    public static string OfTopic(Uuid id) => $"{Topics}{id.High:x16}{id.Low:x16}/";

    /// <summary>The partition to which a key belongs; null if it belongs to none.</summary>
    public static RemoteKeys? Parse(string key) =>
        key.Split('/') is ["topics", { Length: 32 } id, var index, _, ..] && id.All(char.IsAsciiHexDigit)
        && Number(index) is { } partition and <= int.MaxValue
            ? new RemoteKeys(Uuid.Read(Convert.FromHexString(id)), (int)partition)
            : null;

    /// <summary>Whether a key or name is that of a segment's batches.</summary>
    public static bool IsSegment(string key) => key.EndsWith(".log", StringComparison.Ordinal);

    /// <summary>A name in <see cref="Data"/> that is never used twice.</summary>
    /// <param name="version">The only version of the manifest that may add the object.</param>
    public static string NewName(Offset baseOffset, long version, string suffix, IRandomness randomness) =>
        $"{baseOffset.Value:D20}-{version}-{randomness.NewUuid().Low:x16}{suffix}";

    /// <summary>Null for a name that <see cref="NewName"/> does not give, such as a user's copy of an object.</summary>
    public static (Offset BaseOffset, long Version)? ParseName(string name) =>
        name.Split('-', '.') is [{ Length: 20 } first, var second, var random, "log" or "index" or "page"]
        && IsRandomPart(random) && Number(first) is { } offset && Number(second) is { } version
            ? (new Offset(offset), version)
            : null;

    /// <summary>Whether a key is one that a partition's leader writes. No other may be deleted with a topic.</summary>
    public static bool IsOfLog(string key) => Parse(key) is not null && key.Split('/') switch
    {
        [_, _, _, "data", var name] => ParseName(name) is not null,
        [_, _, _, "manifest", var name] => SortableNumber(name) is not null,
        _ => false,
    };

    public static bool IsRandomPart(string text) => text.Length == 16 && text.All(char.IsAsciiHexDigitLower);

    /// <summary>Parses a number that is padded to 19 digits; null for any other text.</summary>
    public static long? SortableNumber(string text) => text.Length == 19 ? Number(text) : null;

    /// <summary>The newest manifest sorts first, so that one short list finds it.</summary>
    public string Manifest(long version) => $"{Manifests}{long.MaxValue - version:D19}";

    public long? VersionOf(string manifestKey) => long.MaxValue - SortableNumber(manifestKey[Manifests.Length..]);

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
