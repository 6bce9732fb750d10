using System.Text.RegularExpressions;

namespace Millrace.Connect.Addresses;

/// <summary>One parameter of a connection string, under the name that its author has written.</summary>
internal sealed record ConnectionParameter(string Name, string Value)
{
    /// <summary>The name without the case and separators in which clients differ.</summary>
    public string Key => Plain(Name);

    /// <summary>The variable or file that has it, for messages; null for the string itself.</summary>
    public string? Origin { get; init; }

    public static string Plain(string text) => string.Concat(text.Where(char.IsAsciiLetterOrDigit)).ToLowerInvariant();

    /// <summary>Omits the value, which may be a password.</summary>
    public override string ToString() => Origin is null ? Name : $"{Name} (from {Origin})";
}

/// <summary>
/// Splits the connection strings of relational clients into parameters: URLs, libpq's keywords, and the lists of .NET
/// and SQL Server. A <see cref="ConnectorException"/> has a predicate as its problem, and quotes no value. Pure.
/// </summary>
internal sealed partial record ConnectionSyntax(string Scheme, bool IsJdbc, List<ConnectionParameter> Parameters)
{
    public const string Postgres = "postgresql", MySql = "mysql", SqlServer = "sqlserver";

    /// <summary>Returns null for a text of another product.</summary>
    public static ConnectionSyntax? Parse(string text)
    {
        var prefix = Prefix().Match(text);
        if (!prefix.Success && !FirstName().IsMatch(text))
            return null;
        var (isJdbc, rest) = (prefix.Groups["jdbc"].Success, text[prefix.Length..]);
        var scheme = prefix.Groups["scheme"].Value.ToLowerInvariant() switch
        {
            "" => null,
            "postgres" => Postgres,
            "mssql" => SqlServer,
            var name => name,
        };
        if (scheme is not null && rest is ['/', '/', .. var url])
            return new(scheme, isJdbc, scheme == SqlServer && ServerAndList().IsMatch(url)
                ? OfList(Braced().Replace($"server={url}", Quoted)) : OfUrl(url, scheme, isJdbc));
        if (!ListStart().IsMatch(rest))
            return new(scheme ?? Postgres, isJdbc, OfKeywords(rest));
        var parameters = OfList(rest);
        return new(scheme ?? ProductOf(parameters), isJdbc, parameters);
    }

    private static List<ConnectionParameter> OfUrl(string url, string scheme, bool isJdbc)
    {
        var parts = Url().Match(url).Groups;
        var query = parts["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Select(pair => pair.Split('=', 2)).ToList();
        if (!parts[0].Success || query.Exists(pair => !QueryName().IsMatch(pair[0]) || (pair is [_] && !isJdbc)))
            throw new ConnectorException("is malformed", $"write it as {scheme}://USER[:PASSWORD]@HOST[:PORT]/DATABASE"
                + "[?NAME=VALUE&...]. Write a /, ? or % in the password as %2F, %3F or %25");
        var given = query.ConvertAll(pair => new ConnectionParameter(pair[0],
            pair is [_, var value] ? Uri.UnescapeDataString(isJdbc ? value.Replace('+', ' ') : value) : "true"));

        // SQLAlchemy repeats the parameter for several hosts.
        var hosts = string.Join(',', given.Where(it => it.Name == "host").Select(it => it.Value));
        return
        [
            Part("user"), Part("password"), Part("host"), Part("port"), Part("dbname"),
            .. given.Where(it => it.Name != "host"), new("host", hosts),
        ];

        ConnectionParameter Part(string name) => new(name, Uri.UnescapeDataString(parts[name].Value));
    }

    private static List<ConnectionParameter> OfKeywords(string text) => Pairs(Keywords().Match(text),
        value => Escape().Replace(value is ['\'', .. var inner, '\''] ? inner : value, "$1"),
        "write it as host=HOST user=USER dbname=DATABASE, with a value that has spaces in single quotes");

    private static List<ConnectionParameter> OfList(string text) => Pairs(List().Match(text),
        value => value is ['"' or '\'', .. var inner, var end]
            ? inner.Replace($"{end}{end}", $"{end}", StringComparison.Ordinal) : value.TrimEnd(),
        "write it as Host=HOST;Username=USER;Database=DATABASE, with a value that has a ; in double quotes");

    /// <summary>SQL Server's URLs have braces where .NET has quotation marks.</summary>
    private static string Quoted(Match braced) => '"' + braced.Groups[1].Value
        .Replace("}}", "}", StringComparison.Ordinal).Replace("\"", "\"\"", StringComparison.Ordinal) + '"';

    private static List<ConnectionParameter> Pairs(Match list, Func<string, string> unquote, string fix) => list.Success
        ? [.. list.Groups["name"].Captures.Zip(list.Groups["value"].Captures,
            (name, value) => new ConnectionParameter(name.Value.Trim(), unquote(value.Value)))]
        : throw new ConnectorException("is malformed", fix);

    /// <summary>A string of .NET does not name its product, so its port or its driver's usual names decide.</summary>
    private static string ProductOf(List<ConnectionParameter> parameters)
    {
        return parameters.Find(it => it.Key == "port")?.Value switch
        {
            "5432" or "6432" => Postgres,
            "3306" => MySql,
            _ when Has("initialcatalog") || Has("encrypt") => SqlServer,
            _ when Has("host") => Postgres,
            _ when Has("uid") && Has("server") => MySql,
            _ => throw new ConnectorException(
                "does not show its product", "put postgresql:, mysql:, mariadb: or sqlserver: before it"),
        };

        bool Has(string key) => parameters.Exists(it => it.Key == key);
    }

    [GeneratedRegex(@"\A(?<jdbc>jdbc:)?(?<scheme>postgres(ql)?|mysql|mariadb|sqlserver|mssql)(\+\w+)?:",
        RegexOptions.IgnoreCase)]
    private static partial Regex Prefix();

    [GeneratedRegex(@"\A[A-Za-z][\w ]*=")]
    private static partial Regex FirstName();

    [GeneratedRegex(@"\A[\w.-]{1,60}\z")]
    private static partial Regex QueryName();

    [GeneratedRegex(@"\A[^/?@;:]*(:\d+)?;[\w ]+=")]
    private static partial Regex ServerAndList();

    [GeneratedRegex(@"(?<=;[\w ]+=)\{((?>\}\}|[^}])*)\}")]
    private static partial Regex Braced();

    /// <summary>libpq's keywords are in lower case, and a space ends the first value.</summary>
    [GeneratedRegex(@"\A([a-z_]+ *= *[^\s';]* *;|[a-z_]*([A-Z]| [A-Za-z]))")]
    private static partial Regex ListStart();

    [GeneratedRegex(@"\A((?<user>[^:/?]*)(:(?<password>[^/?]*))?@)?"
        + @"((?<host>[^/?@,:]*|\[[^/?@,]*\]):(?<port>\d+)|(?<host>[^/?@]*))(/(?<dbname>[^/?@]*))?(\?(?<query>.*))?\z")]
    private static partial Regex Url();

    [GeneratedRegex(@"\A(?>(?<name>\w+)\s*=\s*(?<value>'(\\.|[^'\\])*'|(?!')(\\.|[^\s\\])*)\s*)+\z")]
    private static partial Regex Keywords();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();

    [GeneratedRegex("""\A(?>(?<name>[\w -]+)=(?>\s*)(?<value>"(""|[^"])*"|'(''|[^'])*'"""
        + """|(?!["'])[^;]*)\s*(;[;\s]*|\z))+\z""")]
    private static partial Regex List();
}
