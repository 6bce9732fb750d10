using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Millrace.Web.Rest;

/// <summary>The backup of this server's cluster. Its methods fail with an <see cref="IOException"/>.</summary>
public interface IBackupControl
{
    Task<object> StatusAsync();

    /// <summary>Returns the status once a complete point has all that was committed before the call.</summary>
    Task<object> SaveNowAsync(CancellationToken cancellation);
}

/// <summary>/backup: GET returns the status, and POST first takes a restore point.</summary>
/// <param name="backup">Null on a node that has no store, or is no broker.</param>
internal sealed class BackupRoutes(IBackupControl? backup)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/backup", (CancellationToken aborted) => RespondAsync(takesPoint: false, aborted));
        routes.MapPost("/backup", (CancellationToken aborted) => RespondAsync(takesPoint: true, aborted));
    }

    private async Task<IResult> RespondAsync(bool takesPoint, CancellationToken aborted)
    {
        if (backup is null)
        {
            return RestBodies.Refused((StatusCodes.Status409Conflict, "This node has no backup. Use a broker that has "
                + "remote.log.storage.system.enable=true and remote.log.storage.url."));
        }

        try
        {
            var status = await (takesPoint ? backup.SaveNowAsync(aborted) : backup.StatusAsync());
            return Results.Json(status, RestBodies.SnakeCase);
        }
        catch (IOException failure)
        {
            return RestBodies.Refused((StatusCodes.Status500InternalServerError, failure.Message));
        }
    }
}
