using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>Hides the login and the secret parameters of a URL. Its scheme decides where a parameter ends.</summary>
internal static partial class UrlSecrets
{
    private const string SchemeEnd = "://";

    private const string SecretName =
        @"((?:password|passphrase|pwd|secret|token|credentials?|sig|signature|key)\s*=|session_token:)";

    /// <summary>Within braces a separator is text, and so is a doubled closing brace.</summary>
    private const string OpenBraces = @"\s*\{(?:\}\}|[^}])*";

    /// <summary>The value as it may be shown; unchanged if it is no URL.</summary>
    public static string Shown(string value)
    {
        var schemeLength = value.IndexOf(SchemeEnd, StringComparison.Ordinal);
        if (schemeLength < 0)
            return value;
        var parameters = ParametersOf(value[..schemeLength].Trim().ToLowerInvariant());
        var withoutLogin = HideLogin(value, schemeLength + SchemeEnd.Length, parameters);
        return parameters.Replace(withoutLogin, "$1" + Secrets.Hidden);
    }

    private static Regex ParametersOf(string scheme) => scheme.Split(':') switch
    {
        ["jdbc", "sqlserver"] => SqlServerParameter(),
        ["jdbc", "redshift"] => RedshiftParameter(),
        ["jdbc", "postgresql" or "mysql" or "mariadb"] or [_] => QueryParameter(),
        _ => ParameterOfUnknownGrammar(),
    };

    /// <summary>
    /// A login ends at the last '@', because its password may contain any character without an escape. That '@' may
    /// also be in a secret parameter, so the hidden part covers both readings.
    /// </summary>
    private static string HideLogin(string url, int authority, Regex parameters)
    {
        var at = url.LastIndexOf('@');
        if (at <= authority)
            return url;
        var secrets = parameters.Matches(url).Where(parameter => parameter.Index < at).ToList();
        var colon = url.IndexOf(':', authority, at - authority);
        var endsUser = colon >= 0 && secrets.TrueForAll(parameter => parameter.Index > colon);
        var end = secrets.Select(parameter => parameter.Index + parameter.Length).Append(at).Max();
        return url[..(endsUser ? colon + 1 : authority)] + Secrets.Hidden + url[end..];
    }

    [GeneratedRegex(SecretName + "(?:" + OpenBraces + "[^;]*|[^;]+)", RegexOptions.IgnoreCase)]
    private static partial Regex SqlServerParameter();

    [GeneratedRegex(SecretName + "(?:" + OpenBraces + "[^&;]*|[^&;]+)", RegexOptions.IgnoreCase)]
    private static partial Regex RedshiftParameter();

    /// <summary>A query has no braces, but a user who writes them means all within them as the password.</summary>
    [GeneratedRegex(SecretName + "(?:" + OpenBraces + "[^&]*|[^&]+)", RegexOptions.IgnoreCase)]
    private static partial Regex QueryParameter();

    [GeneratedRegex(SecretName + ".+", RegexOptions.IgnoreCase | RegexOptions.Singleline)]
    private static partial Regex ParameterOfUnknownGrammar();
}
