using System.CommandLine;
using System.Net;
using Millrace.Base.Config;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Pipelines;
using Millrace.Web.Findings;

namespace Millrace.Commands.Status;

/// <summary>Finds the objects that a command names, as NAME or as KIND/NAME.</summary>
internal static class ObjectChoice
{
    public static Argument<string?> Argument(string description) => new("name")
    {
        Description = $"{description} If several have the name, pipeline/NAME, stream/NAME, source/NAME, view/NAME or "
            + "connector/NAME chooses one.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    /// <summary>Returns all objects that the user may see.</summary>
    public static async Task<List<ObjectStatus>> ReadAsync(PipelineCall call)
    {
        try
        {
            return await call.SendAsync<List<ObjectStatus>>(HttpMethod.Get, "status");
        }
        catch (RefusedException refused) when (refused.Status == HttpStatusCode.NotFound)
        {
            throw new RefusedException(HttpStatusCode.NotImplemented,
                "This command needs a server of release 0.7.0 or later. Use the commands pipeline and connector.");
        }
    }

    /// <exception cref="RefusedException">No object has the name.</exception>
    public static List<ObjectStatus> Named(List<ObjectStatus> all, string name)
    {
        if (all.FindAll(it => it.Name == name || WithKind(it) == name) is [_, ..] found)
            return found;
        var owners = all.FindAll(it => it.Parts.Contains(name));
        var hint = owners.Count > 0 ? $" It is a part of {string.Join(" and ", owners)}."
            : NearestName.Hint(name, all.Select(it => name.Contains('/') ? WithKind(it) : it.Name));
        throw new RefusedException(HttpStatusCode.NotFound,
            $"There is no pipeline, stream, source, view or connector {name}."
            + (hint.Length > 0 ? hint : " 'millrace status' lists them."));
    }

    private static string WithKind(ObjectStatus found) => $"{found.Kind}/{found.Name}";
}
