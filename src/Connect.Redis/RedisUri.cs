using System.Globalization;
using System.Web;
using Millrace.Connect.Config;

namespace Millrace.Connect.Redis;

/// <summary>A server's address in the form of Lettuce, which the original connectors use. Errors do not quote it.
/// </summary>
/// <param name="Address">The server, its login and its scheme.</param>
/// <param name="Database">The database's number; null if the address has none.</param>
/// <param name="IgnoredParameters">The names of its parameters that have no effect.</param>
internal sealed record RedisUri(Uri Address, int? Database, string[] IgnoredParameters)
{
    private static readonly string[] Harmless = ["timeout", "clientName", "libraryName", "libraryVersion"];

    /// <exception cref="ConfigException">The text is no address of one server.</exception>
    public static RedisUri Parse(string key, string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var uri)
            || uri is not { Scheme: "redis" or "rediss" or "valkey" or "valkeys", Host.Length: > 0, Fragment: "" })
            throw new ConfigException(key, null, key == "redis.host" ? "must list host or host:port"
                : "must be redis://host:port/database or rediss://...");
        var parameters = HttpUtility.ParseQueryString(uri.Query);
        var database = parameters["database"] ?? parameters["db"] ?? uri.AbsolutePath.Trim('/');
        var others = parameters.AllKeys.Select(name => name ?? "")
            .Except(["database", "db"], StringComparer.OrdinalIgnoreCase).ToArray();
        if (others.Except(Harmless, StringComparer.OrdinalIgnoreCase).Any())
            throw new ConfigException(key, null,
                $"has a parameter that is not supported; it may have database, {string.Join(", ", Harmless)}");
        if (database.Length == 0)
            return new RedisUri(uri, null, others);
        return int.TryParse(database, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? new RedisUri(uri, number, others)
            : throw new ConfigException(key, null, "must end with the number of a database, or with none");
    }
}
