using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Streams.Syntax;
using static Millrace.Web.Manifests.ManifestFormat;

namespace Millrace.Web.Manifests;

/// <summary>
/// Writes a server's objects as a file. The file names the defaults that most of them have, and only the others name
/// their own. So a view's statement stays as its user has written it. Pure.
/// </summary>
internal static class ManifestExport
{
    public static JsonObject Of(IEnumerable<Declaration> present)
    {
        var objects = present.Where(it => it.Owner is null).ToList();
        var usual = objects.Select(it => it.Text(Defaults)).OfType<string>().CountBy(name => name)
            .OrderByDescending(it => it.Value).ThenBy(it => it.Key, StringComparer.Ordinal).FirstOrDefault().Key;
        var file = Declaration.ObjectOf((FileDefaults.Name, usual));
        foreach (var same in objects.GroupBy(it => it.Section))
        {
            file[same.Key.Name] = same.Key == Views
                ? Declaration.ArrayOf(same.Select(it => StatementOf(it, usual)))
                : Declaration.ObjectOf(same.Select(it => (it.Name, (JsonNode?)ValuesOf(it, usual))));
        }

        return file;
    }

    private static string StatementOf(Declaration view, string? usual)
    {
        var statement = view.Text(ManifestFormat.Sql) ?? "";
        return view.Text(Defaults) is { } name && name != usual && Compatibility.Find(name) is { } own
            ? DefaultsOption.AddedTo(statement, own) : statement;
    }

    private static JsonObject ValuesOf(Declaration declared, string? usual)
    {
        var values = declared.Export();
        if (declared.Text(Defaults) == usual)
            values.Remove(Defaults.Name);
        return values;
    }
}
