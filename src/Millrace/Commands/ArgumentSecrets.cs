namespace Millrace.Commands;

/// <summary>Finds passwords in a command line, so that no error message repeats them.</summary>
internal static class ArgumentSecrets
{
    public const string Hidden = "********";

    private static readonly string[] Words =
    [
        "password", "passwd", "pwd", "secret", "jaas", "credential", "keystore.key", "key.pem", "user.info",
        "auth.token", "account.key", "sas.token",
    ];

    /// <summary>Whether the argument looks like the name of a secret, or has such a name in it.</summary>
    public static bool NamesSecret(string argument) => IndexAfterWord(argument) >= 0;

    /// <summary>
    /// The text without the secrets of the arguments. A secret is found together with what precedes it, as in
    /// <c>password=x</c> or <c>user:x@</c>, so a password such as <c>postgres</c> does not erase ordinary words.
    /// </summary>
    public static string Redact(string text, string[] arguments)
    {
        foreach (var argument in arguments)
        {
            var (word, user) = (IndexAfterWord(argument), IndexOfUserInfo(argument));
            var value = word < 0 ? -1 : argument.IndexOfAny(['=', ':', ' '], word);
            if (value >= 0 && value + 1 < argument.Length)
                text = Hide(text, argument, word - 3, value + 1, argument.Length);
            var (colon, at) = (argument.IndexOf(':', user), argument.LastIndexOf('@'));
            if (colon >= 0 && colon < at)
                text = Hide(text, argument, user, colon + 1, at);
        }

        return text;
    }

    private static string Hide(string text, string argument, int context, int start, int end)
    {
        var after = end < argument.Length ? argument[end..(end + 1)] : "";
        return text.Replace(
            argument[context..end] + after, argument[context..start] + Hidden + after, StringComparison.Ordinal);
    }

    /// <summary>Where <c>user:password@</c> would begin: after the scheme of a URL, else at the start.</summary>
    private static int IndexOfUserInfo(string argument) =>
        argument.IndexOf("://", StringComparison.Ordinal) is var scheme and >= 0 ? scheme + 3
            : argument.StartsWith('-') ? argument.IndexOf('=') + 1 : 0;

    private static int IndexAfterWord(string argument)
    {
        var first = -1;
        foreach (var word in Words)
        {
            var at = argument.IndexOf(word, StringComparison.OrdinalIgnoreCase);
            if (at >= 0 && (first < 0 || at + word.Length < first))
                first = at + word.Length;
        }

        return first;
    }
}
