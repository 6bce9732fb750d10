using Millrace.Base.Config;

namespace Millrace.Connect.Config;

/// <summary>Finds the name that a user probably meant.</summary>
internal static class Spelling
{
    private const int MaxTypos = 2;

    /// <summary>The remedy for an unknown property, with a suggestion if a known name is similar.</summary>
    public static string Unknown(string key, IEnumerable<string> known) => "is not a known property."
        + (NearestName.Of(key, known, Math.Max(MaxTypos, key.Length / 4)) is { } name
            ? $" Did you mean {name}?" : "");

    /// <summary>Whether a known name differs from the key by no more than a typing error.</summary>
    public static bool IsTypo(string key, IEnumerable<string> known) =>
        NearestName.Of(key, known, MaxTypos) is not null;
}
