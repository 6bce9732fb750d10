using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Connect.Runtime;
using static Millrace.Web.Rest.RestBodies;

namespace Millrace.Web.Rest;

/// <summary>
/// The routes for what a connector has processed: Kafka Connect's offsets, and Millrace's dead letters and
/// verification.
/// </summary>
internal static class DataRoutes
{
    private const int DefaultDeadLetters = 100;
    private const int MaxDeadLetters = 1000;
    private const int MaxReportLines = 10_000;
    private const string Form = "The body must have the form {\"offsets\":[{\"partition\":{...},\"offset\":{...}}]}";

    public static void Map(IEndpointRouteBuilder routes, IConnectors connectors)
    {
        routes.MapRead("/connectors/{name}/offsets", async (string name) =>
            Show(await connectors.OffsetsAsync(name), offsets => new { offsets }));
        routes.MapPatch("/connectors/{name}/offsets", (string name, HttpRequest request) =>
            WithObjectAsync(request, body => AlterAsync(connectors, name, body)));
        routes.MapDelete("/connectors/{name}/offsets", async (string name) =>
            Changed(await connectors.AlterOffsetsAsync(name, null), "reset", connectors, name));
        routes.MapRead("/connectors/{name}/dead-letters", async (string name, string? max) =>
            int.TryParse(max ?? $"{DefaultDeadLetters}", out var count) && count is > 0 and <= MaxDeadLetters
                ? Show(await connectors.DeadLettersAsync(name, count), all => new { dead_letters = all.Select(View) })
                : Refused((400, $"max: must be a number from 1 to {MaxDeadLetters}")));
        routes.MapPost("/connectors/{name}/replay", async (string name, string? topic) =>
            Show(await connectors.ReplayAsync(name, topic), result => result));
        routes.MapPost("/connectors/{name}/verify", (string name, HttpRequest request, CancellationToken aborted) =>
            VerifyAsync(connectors, name, request.Query, aborted));
    }

    private static IResult Show<T>(Outcome<T> outcome, Func<T, object> view)
        where T : class => outcome.Refusal is { } refusal ? Refused(refusal) : Json(view(outcome.Value!));

    private static object View(DeadLetter letter) => new
    {
        letter.Topic,
        letter.Partition,
        letter.Offset,
        letter.FailedAt,
        letter.Stage,
        letter.Field,
        letter.Reason,
        Key = View(letter.Key),
        Value = View(letter.Value),
    };

    /// <summary>Text as a string and other bytes in Base64, as <c>millrace consume -o json</c> writes them.</summary>
    private static object? View(byte[]? bytes) =>
        bytes is null ? null : Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : new { base64 = bytes };

    private static async Task<IResult> AlterAsync(IConnectors connectors, string name, JsonObject body)
    {
        if (body.Any(member => member.Key != "offsets") || body["offsets"] is not (null or JsonArray))
            return Refused((400, Form));
        if (body["offsets"] is not JsonArray { Count: > 0 } entries)
            return Refused((400, "Partitions / offsets need to be provided for an alter offsets request"));
        var offsets = new List<ConnectorOffset>();
        foreach (var entry in entries)
        {
            // A null offset deletes one, so a missing or misspelt member must not be read as null.
            if (entry is not JsonObject { Count: 2 } members || members["partition"] is not JsonObject partition
                || !members.TryGetPropertyValue("offset", out var offset) || offset is not (null or JsonObject))
                return Refused((400, $"offsets[{offsets.Count}]: {Form}; an offset may be null"));
            offsets.Add(new ConnectorOffset(partition, offset as JsonObject));
        }

        return Changed(await connectors.AlterOffsetsAsync(name, offsets), "altered", connectors, name);
    }

    /// <summary>Uses Kafka Connect's words. A source's slot stays where it is, which the longer text covers.</summary>
    private static IResult Changed(ConnectorRefusal? refusal, string done, IConnectors connectors, string name) =>
        refusal is not null ? Refused(refusal) : Json(new
        {
            message = ConnectRest.Find(connectors, name)?.Report.Type == ConnectorType.Sink
                ? $"The offsets for this connector have been {done} successfully"
                : $"The Connect framework-managed offsets for this connector have been {done} successfully. However, "
                    + $"if this connector manages offsets externally, they will need to be manually {done} in the "
                    + "system that the connector uses.",
        });

    private static async Task<IResult> VerifyAsync(
        IConnectors connectors, string name, IQueryCollection query, CancellationToken aborted)
    {
        IReadOnlyList<string> sources = [.. query["source_connector"].OfType<string>().Distinct()];
        if (sources.Prepend(name).FirstOrDefault(it => ConnectRest.Find(connectors, it) is null) is { } unknown)
            return ConnectRest.NotFound(unknown);
        if (!bool.TryParse((string?)query["source"] ?? "false", out var withSource))
            return Refused((400, "source: must be true or false"));
        if ((withSource || sources.Count > 0) && ConnectRest.Find(connectors, name)?.Report.Type != ConnectorType.Sink)
            return Refused((400, $"Connector {name} is a source, and is always compared with its database"));
        var (lines, omitted) = (new Queue<string>(), 0L);
        try
        {
            if (withSource && sources.Count == 0)
                sources = connectors.SourcesOf(name);
            var differences = await connectors.VerifyAsync(name, sources, Add, aborted);
            return Json(new { name, differences, report = lines, omitted_lines = omitted });
        }
        catch (UnauthorizedAccessException denied)
        {
            return Refused((403, denied.Message));
        }
        catch (Exception failure) when (!aborted.IsCancellationRequested)
        {
            // Each driver has its own exceptions, and all of them can only be reported.
            return Refused((409, $"Cannot verify connector {name}: {failure.Message}"));
        }

        // The last lines are kept, because the totals are among them.
        void Add(string line)
        {
            lock (lines)
            {
                lines.Enqueue(line);
                if (lines.Count > MaxReportLines && lines.TryDequeue(out _))
                    omitted++;
            }
        }
    }
}
