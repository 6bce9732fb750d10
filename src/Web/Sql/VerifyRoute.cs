using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Pipelines.Verifying;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Web.Access;
using static Millrace.Web.Rest.RestBodies;

namespace Millrace.Web.Sql;

/// <summary>Runs VERIFY SOURCE or VERIFY VIEW as the caller, and responds as a pipeline's comparison does.</summary>
internal static class VerifyRoute
{
    /// <summary>The name is a parameter, because it may have any character.</summary>
    public static void Map(IEndpointRouteBuilder routes, SqlHosting sql) =>
        routes.MapPost("/sql/verify", (string? name, CancellationToken aborted) => VerifyAsync(sql, name, aborted));

    private static async Task<IResult> VerifyAsync(SqlHosting sql, string? name, CancellationToken aborted)
    {
        if (name is null)
            return Refused((400, "name: give that of a source or a view"));
        await sql.LoadCatalogAsync(aborted);
        var isVisible = sql.Health.ReadObjects(Caller.Current).Exists(
            it => it.Name == name && it.Kind is Findings.ObjectStatus.Source or Findings.ObjectStatus.View);
        if (!isVisible || sql.Engine.Catalog.Current.Find(name) is not { } entry)
            return Refused((404, $"Source or view {name} not found"));
        var lines = new ConcurrentQueue<string>();
        using var session = sql.OpenSession(Caller.Current);
        session.Notice = lines.Enqueue;
        try
        {
            var text = $"VERIFY {(entry.Capture is null ? "VIEW" : "SOURCE")} {CatalogScript.NameOf(entry)}";
            await session.ExecuteAsync(Parser.Parse(text)[0], [], aborted);
            return Json(new PipelineVerdict(IsEqual: true, [.. lines]));
        }
        catch (SqlException e)
        {
            List<string> report = [.. lines, e.Message, .. e.Hint is null ? [] : new[] { e.Hint }];
            return e.State == SqlState.AssertFailure ? Json(new PipelineVerdict(IsEqual: false, report))
                : Refused((e.State == SqlState.InsufficientPrivilege ? 403 : 409, string.Join('\n', report)));
        }
    }
}
