using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>
/// Hides the secrets in a connector's properties: passwords, also of properties that have no effect here, private keys,
/// credentials in URLs, and the salts in the names of hash rules.
/// </summary>
/// <remarks>
/// A plugin declares a secret by the type Password. Stored records are masked without loading their plugins, so the
/// names are matched here, and a test requires that every declared one is.
/// </remarks>
public static partial class Secrets
{
    public const string Hidden = "********";
    private const int MinKeyLength = 32;
    private const string Salt = "salt.";

    /// <summary>The name of a property as it may be shown.</summary>
    public static string ShownKey(string key) => key.StartsWith("column.", StringComparison.Ordinal)
        && key.IndexOf(Salt, StringComparison.OrdinalIgnoreCase) is var salt and >= 0
            ? key[..(salt + Salt.Length)] + Hidden : key;

    /// <summary>The value of a property as it may be shown. A reference to a secret is not a secret.</summary>
    public static string Shown(string key, string value) =>
        value.Length == 0 || OnlyReference().IsMatch(value) || IsPathOfKey(key, value) ? value
        : IsSecret(key) || PrivateKey().IsMatch(value) ? Hidden
        : UrlSecrets.Shown(value);

    /// <summary>The properties as they may be shown.</summary>
    public static Dictionary<string, string> Hide(IReadOnlyDictionary<string, string> properties) =>
        ShownKeys(properties).ToDictionary(p => p.Key, p => Shown(p.Value, properties[p.Value]));

    /// <summary>Puts back what <see cref="Hide"/> hid in <paramref name="stored"/> and came back unchanged.</summary>
    /// <exception cref="ConfigException">Something is hidden that the stored properties do not have.</exception>
    public static Dictionary<string, string> Restore(
        IReadOnlyDictionary<string, string>? stored, IReadOnlyDictionary<string, string> properties)
    {
        stored ??= new Dictionary<string, string>();
        var keys = ShownKeys(stored);
        var restored = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (shownKey, value) in properties)
        {
            var key = keys.GetValueOrDefault(shownKey, shownKey);
            if (!stored.TryGetValue(key, out var before) && key.Contains(Salt + Hidden, StringComparison.Ordinal))
                throw new ConfigException(key, null, "has a hidden salt; give it again");
            var isUnchanged = before is not null && value == Shown(key, before);
            if (!isUnchanged && value.Contains(Hidden, StringComparison.Ordinal) && Shown(key, value) == value
                && (IsSecret(key) || value.Contains("://", StringComparison.Ordinal)))
                throw new ConfigException(key, null, "is hidden; give it again");
            restored[key] = isUnchanged ? before! : value;
        }
        return restored;
    }

    /// <summary>
    /// Hides the keys that a library's message quotes, such as one that was taken for a path. A short password stays,
    /// because hiding a word of the message would reveal that it equals the password.
    /// </summary>
    internal static string Redact(string message, IReadOnlyDictionary<string, string> properties) => properties
        .Where(p => p.Value.Length >= MinKeyLength && message.Contains(p.Value, StringComparison.Ordinal))
        .Aggregate(message, (text, p) => text.Replace(p.Value, Shown(p.Key, p.Value), StringComparison.Ordinal));

    internal static bool IsSecret(string key) => SecretName().IsMatch(key) || SecretFamily().IsMatch(key);

    /// <summary>BigQuery's keyfile has a key or the path of one. Using a path needs a permission that names it.
    /// </summary>
    private static bool IsPathOfKey(string key, string value) =>
        key == "keyfile" && value.StartsWith('/') && value.AsSpan().IndexOfAny('{', '\n') < 0;

    /// <summary>The real names by the shown ones. Rules that differ only in their salt are numbered.</summary>
    private static Dictionary<string, string> ShownKeys(IReadOnlyDictionary<string, string> properties)
    {
        var keys = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var key in properties.Keys)
        {
            if (!keys.TryAdd(ShownKey(key), key))
                keys[ShownKey(key) + keys.Count] = key;
        }
        return keys;
    }

    [GeneratedRegex(@"(password|passwd|pwd|passphrase|secret|token|credentials?|credentials\.json|jaas\.config"
        + @"|user\.?info|connection\.?string|license|factoryarg|(access|api|secret|private|keystore|account)[._-]?key"
        + @"|keyfile|key\.pem|sse\.(customer\.)?key|oauthbearer\.config|endpoint\.query"
        + @"|query\.masked|authorization|\Aheaders)\s?\z", RegexOptions.IgnoreCase | RegexOptions.RightToLeft)]
    private static partial Regex SecretName();

    /// <summary>Secrets whose names end in an account or in the name of an HTTP header.</summary>
    [GeneratedRegex(@"(account\.key|sas-token|connection-string|catalog\.header|request\.header)\.",
        RegexOptions.IgnoreCase)]
    private static partial Regex SecretFamily();

    /// <summary>A key in PEM, or in a service account's JSON, which may be pasted where its path belongs.</summary>
    [GeneratedRegex("PRIVATE KEY-----|\"private_key\"")]
    private static partial Regex PrivateKey();

    [GeneratedRegex(@"\A\$\{(env|file|dir):[^}]+\}\z")]
    private static partial Regex OnlyReference();
}
