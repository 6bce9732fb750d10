namespace Millrace.Configuration;

/// <summary>A value that somebody gave to the server.</summary>
/// <param name="Key">The setting's name, or <c>connectors.NAME.PROPERTY</c>.</param>
/// <param name="Text">The value as it was written, references unresolved.</param>
/// <param name="Origin">The option, the variable, or the line of a file that it comes from.</param>
internal sealed record GivenValue(string Key, string Text, string Origin)
{
    private const string Hidden = "********";
    private static readonly string[] SecretWords =
        ["password", "secret", "jaas", "credential", "keystore.key", "user.info"];

    /// <summary>The value for people to see: a reference as it stands, but no secret.</summary>
    public string Shown => IsSecret && !IsReference ? Hidden : Text;

    private bool IsSecret => SecretWords.Any(word => Key.Contains(word, StringComparison.OrdinalIgnoreCase))
        || (Key.EndsWith(".url", StringComparison.Ordinal) && Text.Contains('@'));

    private bool IsReference => Text.StartsWith("${", StringComparison.Ordinal) && Text.IndexOf('}') == Text.Length - 1;
}
