using System.Text.RegularExpressions;
using Millrace.Base.Config;

namespace Millrace.Connect.Addresses;

/// <summary>Reads libpq's password and service files. A message names a line, and never quotes it.</summary>
internal static partial class LibpqFiles
{
    private const int DefaultPort = 5432;
    private const UnixFileMode OfOwner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Where Linux's distributions have the server's socket, or else PostgreSQL's own builds.</summary>
    public static string SocketDirectory => Directory.Exists("/var/run/postgresql") ? "/var/run/postgresql" : "/tmp";

    /// <summary>The password of the first server that has a line; empty if none has.</summary>
    public static string PasswordOf(string path, ConnectionString connection, Action<string> warn)
    {
        var isAbsent = !File.Exists(path);
        if (isAbsent || (!OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & ~OfOwner) != 0))
        {
            warn($"the password file {path} " + (isAbsent ? "does not exist" : "is ignored until its mode is 0600"));
            return "";
        }
        var lines = LinesOf(path).ConvertAll(line => (line.Number, Entry().Match(line.Text.TrimStart()).Groups));
        foreach (var server in connection.Servers())
        {
            if (lines.Find(line => Matches(line.Groups["field"].Captures, server))
                is not (var number and > 0, var entry))
                continue;
            if (entry["password"].Value is [.., ' ' or '\t'])
                warn($"the password in line {number} of {path} ends in white space, which counts as a part of it");
            return Checked(Unescaped(entry["password"].Value), path, number);
        }
        foreach (var (number, _) in lines.Where(line => !line.Groups[0].Success))
            warn($"line {number} of {path} is not HOST:PORT:DATABASE:USER:PASSWORD");
        return "";

        bool Matches(CaptureCollection fields, HostPort server) => fields is [var host, var port, var name, var user]
            && (Is(host, server.Host) || (server.Host == SocketDirectory && Is(host, "localhost")))
            && Is(port, $"{(server.Port == 0 ? DefaultPort : server.Port)}")
            && Is(name, connection[ParameterNames.Database]) && Is(user, connection[ParameterNames.User]);

        static bool Is(Capture field, string? value) => field.Value == "*" || Unescaped(field.Value) == value;
    }

    /// <summary>Returns null if the file has no such section.</summary>
    public static List<ConnectionParameter>? ServiceOf(string path, string name)
    {
        var lines = LinesOf(path).Select(line => (line.Number, Text: line.Text.Trim()))
            .SkipWhile(line => !line.Text.StartsWith($"[{name}]", StringComparison.Ordinal)).ToList();
        return lines is [] ? null
            : [.. lines.Skip(1).TakeWhile(line => line.Text[0] != '[').Select(it => ParameterOf(it.Text, it.Number))];

        ConnectionParameter ParameterOf(string text, int number) => Setting().Match(text)
            is { Success: true, Groups: [_, { Value: not ParameterNames.Service } key, var value] }
                ? new(key.Value, Checked(value.Value, path, number)) { Origin = $"line {number} of {path}" }
                : throw new ConnectorException($"needs {path}, whose line {number} cannot be used",
                    "write each line of a service as NAME=VALUE, without quotation marks, LDAP or another service");
    }

    private static List<(int Number, string Text)> LinesOf(string path)
    {
        try
        {
            return [.. File.ReadLines(path).Select((text, at) => (Number: at + 1, Text: text))
                .Where(line => line.Text.TrimStart() is [not '#', ..])];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConnectorException($"needs {path}, which cannot be read: {e.Message}", "correct the path");
        }
    }

    private static string Checked(string value, string path, int line) => value.AsSpan().ContainsAny("\uFFFD\0")
        ? throw new ConnectorException($"needs {path}, whose line {line} is not UTF-8", "save the file as UTF-8")
        : value;

    private static string Unescaped(string field) => Escape().Replace(field, "$1");

    [GeneratedRegex(@"\A((?<field>(\\.|[^\\:])*):){4}(?<password>(\\.|[^:])*)")]
    private static partial Regex Entry();

    [GeneratedRegex(@"\A(?!(?!password)\w+\s*=\s*['""])(\w+)(?:=|\s+=\s*)(.*)")]
    private static partial Regex Setting();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();
}
