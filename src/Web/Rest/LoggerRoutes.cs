using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Base;
using static Millrace.Web.Rest.RestBodies;

namespace Millrace.Web.Rest;

/// <summary>Kafka Connect's /admin/loggers: the log levels of this process.</summary>
internal sealed class LoggerRoutes(IReadOnlyList<LoggerControl> loggers)
{
    private readonly ConcurrentDictionary<string, long> _changedAt = [];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/admin/loggers", () => Json(loggers.ToDictionary(logger => logger.Name, Describe)));
        routes.MapRead("/admin/loggers/{logger}", (string logger) =>
            Find(logger) is { } found ? Json(Describe(found)) : NotFound(logger));
        routes.MapPut("/admin/loggers/{logger}", (string logger, string? scope, HttpRequest request) =>
            WithObjectAsync(request, body => Task.FromResult(Change(logger, scope, body))));
    }

    private IResult Change(string name, string? scope, JsonObject body)
    {
        if (scope is not (null or "worker"))
            return Refused((400, "scope: only worker is supported; send the request to each node"));
        if (body["level"]?.ToString() is not { } word)
            return Refused((400, "Desired 'level' parameter was not specified in request."));
        if (LevelOf(word) is not { } level)
            return Refused((404, $"invalid log level '{word}'."));
        if (Find(name) is not { } logger)
            return NotFound(name);
        var before = loggers.Select(other => (other.Name, Level: other.Level())).ToList();
        logger.SetLevel(level);
        var changed = loggers.Select(other => (other.Name, Level: other.Level())).Except(before)
            .Select(other => other.Name).Order(StringComparer.Ordinal).ToList();
        changed.ForEach(other => _changedAt[other] = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        return Json(changed);
    }

    /// <summary>Finds the logger of a package, or of a package or class inside it.</summary>
    private LoggerControl? Find(string name) => loggers.FirstOrDefault(logger =>
        (name + ".").StartsWith(logger.Name + ".", StringComparison.OrdinalIgnoreCase));

    private object Describe(LoggerControl logger) => new
    {
        level = logger.Level() switch { NoticeLevel.Error => "ERROR", NoticeLevel.Warning => "WARN", _ => "INFO" },
        last_modified = _changedAt.TryGetValue(logger.Name, out var time) ? time : default(long?),
    };

    /// <summary>Maps Log4j's levels to the nearest one that the log has.</summary>
    private static NoticeLevel? LevelOf(string word) => word.ToUpperInvariant() switch
    {
        "OFF" or "FATAL" or "ERROR" => NoticeLevel.Error,
        "WARN" => NoticeLevel.Warning,
        "INFO" or "DEBUG" or "TRACE" or "ALL" => NoticeLevel.Info,
        _ => null,
    };

    private static IResult NotFound(string logger) => Refused((404, $"Logger {logger} not found."));
}
