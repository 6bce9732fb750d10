using Microsoft.AspNetCore.Http;
using Millrace.Base.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Types;
using Millrace.Web.EventCode;
using static Millrace.Web.Rest.RestBodies;

namespace Millrace.Web.Rest;

/// <summary>The route that describes a pipeline's events.</summary>
internal static partial class PipelineRoutes
{
    private static async Task<IResult> TypesAsync(IConnectors connectors, string name, HttpRequest request)
    {
        var language = (string?)request.Query["language"] ?? EventTypes.JsonSchema;
        if (language is not (EventTypes.JsonSchema or EventTypes.CSharp or EventTypes.TypeScript))
            return Refused((400, "language: must be json-schema, csharp or typescript"));
        var aborted = request.HttpContext.RequestAborted;
        var pipeline = new PipelineStates(connectors).Of(name);
        var tables = await EventTypes.TablesAsync(connectors, pipeline, request.Query["table"], aborted);
        var defaults = connectors.Plugins.Context.Compatibility.OfObject(
            connectors.Properties(name)?.GetValueOrDefault(Compatibility.Setting));
        var text = language switch
        {
            EventTypes.CSharp when defaults.GeneratesRichClasses => EventClasses.Of(name, tables),
            EventTypes.CSharp => await TypeGenerator.CSharpAsync(name, tables, aborted),
            EventTypes.TypeScript => await TypeGenerator.TypeScriptAsync(tables, aborted),
            _ => EventSchemas.DocumentOf(tables).ToString(),
        };
        return Json(new EventTypes(language, text, EventTypes.WarningFor(pipeline)));
    }
}
