using Millrace.Connect.Config;

namespace Millrace.Configuration;

/// <summary>A value from a file, the environment or the command line.</summary>
/// <param name="Key">The setting's name, or <c>connectors.NAME.PROPERTY</c>.</param>
/// <param name="Text">The value as it was written, references unresolved.</param>
/// <param name="Origin">The option, the variable, or the line of a file that it comes from.</param>
internal sealed record GivenValue(string Key, string Text, string Origin)
{
    private static readonly string[] SecretWords =
        ["passw", "pasw", "pwd", "passphrase", "secret", "jaas", "credential", "keystore.key", "key.pem", "user.info",
            "master.key"];

    /// <summary>The white space that followed the value in a .properties file.</summary>
    public string Trimmed { get; init; } = "";

    /// <summary>The providers that its references may name.</summary>
    public ConfigReferences References { get; init; } = ConfigReferences.BuiltIn;

    /// <summary>The value for display: a reference is shown as written, a secret is masked.</summary>
    public string Shown => IsSecret && !IsReference ? Secrets.Hidden : Secrets.Shown(Key, Text);

    /// <summary>The key without the salt that the name of a hash rule has in it.</summary>
    public string ShownKey => Key.LastIndexOf("column.mask.", StringComparison.Ordinal) is var at and >= 0
        ? Key[..at] + Secrets.ShownKey(Key[at..])
        : Key;

    public bool IsSecret => SecretWords.Any(word => Key.Contains(word, StringComparison.OrdinalIgnoreCase))
        || (Key.EndsWith(".url", StringComparison.Ordinal) && Text.Contains('@'))
        || (Key.StartsWith("remote.", StringComparison.Ordinal) && Text.Contains('=')) // the query of a store's URL
        || Text.Contains("password=", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether one pair of quotation marks encloses the whole value.</summary>
    public bool IsQuoted => Text is ['"' or '\'' or '“' or '‘', .. var inner, '"' or '\'' or '”' or '’']
        && !inner.Contains(Text[^1]);

    private bool IsReference => Text.StartsWith("${", StringComparison.Ordinal) && Text.IndexOf('}') == Text.Length - 1;
}
