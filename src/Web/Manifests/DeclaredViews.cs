using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Core.Authorization;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Web.Manifests;

/// <summary>The section of views, and of the other objects that a statement declares.</summary>
internal sealed partial class DeclaredViews(ManifestScope scope) : ISectionControl
{
    private readonly Dictionary<(string Kind, string Name), ScriptObject> _present = [];
    private readonly HashSet<(string Kind, string Name)> _declared = [];

    /// <summary>Masks the logins in URLs, such as a model's.</summary>
    private static string WithoutSecrets(string sql) => Url().Replace(sql, url => Secrets.Shown("url", url.Value));

    public Task<List<Declaration>> ListAsync()
    {
        var listed = new List<Declaration>();
        foreach (var found in scope.Rehearsal.Script.Of(scope.Entries))
        {
            var named = Numbered(found, _present.Keys);
            _present[(named.Kind, named.Name)] = named;
            var described = Describe(named with { Text = WithoutSecrets(named.Text) });
            described.Values[ManifestFormat.Defaults.Name] = named.Defaults?.Name;
            listed.Add(described);
            if (named.Omitted is { } omitted)
                scope.Warnings.Add($"the statement of {named.Kind} {named.Name} may lack {omitted}");
        }

        return Task.FromResult(listed);
    }

    /// <summary>Gives each statement of a script its own declaration.</summary>
    public IEnumerable<Declaration> Split(Declaration script)
    {
        foreach (var statement in Parser.Parse(script.Text(ManifestFormat.Sql) ?? ""))
        {
            var named = Numbered(ScriptObject.Of(statement, scope.Rehearsal.Stored), _declared);
            if (!_declared.Add((named.Kind, named.Name)))
                throw new SqlException(
                    SqlState.DuplicateTable, $"{named.Kind} {named.Name} is declared twice", statement.At);
            yield return Describe(named) with { Place = script.Place with { Offset = statement.At.Offset } };
        }
    }

    public async Task<ManifestStep?> CheckAsync(ObjectChange change)
    {
        var present = _present.GetValueOrDefault((change.Subject.Kind, change.Name));
        var text = change.Subject.Text(ManifestFormat.Sql) ?? "";
        if (present is not null && change.Action == StepAction.Delete)
            return await scope.CheckAsync(change, present.Drop);
        if (present is not null && scope.Rehearsal.IsCurrent(present, text))
            return null;
        if (Url().Matches(text).Any(url => url.Value.Contains(Secrets.Hidden, StringComparison.Ordinal)))
            throw new ConnectorException("a secret in its URL is hidden", "give it again");
        if (present is not null)
            return await CheckReplacementAsync(change, present, text);
        await scope.Rehearsal.RunAsync(text);
        var catalog = scope.Rehearsal.Catalog;
        if (Parser.Parse(text)[0] is CreateView it && catalog.RelationOf(catalog.Require(it.Name)).Topic is { } topic)
        {
            await scope.Cluster.Topics.CreateAsync(new(topic), validateOnly: true, scope.Cancellation);
            scope.Require("CREATE MATERIALIZED VIEW", new(AclOperation.Write, ResourceType.Topic, topic));
        }

        return change.StepOf(() => scope.ExecuteAsync(ScriptObject.Unconditional(text)));
    }

    private static Declaration Describe(ScriptObject named) =>
        new(ManifestFormat.Views, named.Name, new() { [ManifestFormat.Sql.Name] = named.Text }) { Kind = named.Kind };

    /// <summary>Their order identifies the continuous INSERTs into one target.</summary>
    private static ScriptObject Numbered(ScriptObject found, ICollection<(string, string)> taken)
    {
        var name = found.Name;
        for (var number = 2; found.Kind == ScriptObject.Insert && taken.Contains((found.Kind, name)); number++)
            name = $"{found.Name} ({number})";
        return found with { Name = name };
    }

    private async Task<ManifestStep> CheckReplacementAsync(ObjectChange change, ScriptObject present, string text)
    {
        var remedy = $"give it another name, or run {present.Drop} and apply the file again";
        var statement = Parser.Parse(text)[0];
        if (statement is CreateIndex)
        {
            var drop = await scope.CheckAsync(change, present.Drop);
            var create = await scope.CheckAsync(change, text);
            return change.StepOf(async () =>
            {
                await drop.Run();
                await create.Run();
            });
        }

        if (statement is not (CreateView or CreateFunction or CreateModel))
            throw new ConnectorException("it has another definition, and cannot be replaced", remedy);
        try
        {
            var rebuilt = await scope.Rehearsal.RunAsync(text, replaces: true);
            var step = change.StepOf(() => scope.ExecuteAsync(ScriptObject.Unconditional(text, replaces: true)));
            return step with { Rebuilds = [.. rebuilt.Intersect(scope.Entries.Select(entry => entry.Name))] };
        }
        catch (SqlException refused) when (refused is { State: SqlState.InvalidDefinition, Hint: null })
        {
            throw new ConnectorException(refused.Message, remedy, refused);
        }
    }

    [GeneratedRegex(@"\b\w{1,20}://[^'\s]+")]
    private static partial Regex Url();
}
