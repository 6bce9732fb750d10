using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Core.Authorization;
using Millrace.Pipelines.Definitions;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Web.Access;
using Millrace.Web.Sources;
using static Millrace.Web.Manifests.ManifestFormat;

namespace Millrace.Web.Manifests;

/// <summary>The section of SQL's sources. Their changes are made by statements.</summary>
internal sealed class DeclaredSources(ManifestScope scope) : ISectionControl
{
    private static readonly Dictionary<string, string> OptionNames =
        new(PipelineOption.All.ToDictionary(it => it.Key, it => it.SqlName ?? it.Key))
        {
            [Source.Name] = "url",
            [SourcePassword.Name] = "password",
        };

    private readonly PipelineFields _fields = new(scope);

    private Catalog Catalog => scope.Rehearsal.Catalog;

    public Task<List<Declaration>> ListAsync() => Task.FromResult(
        scope.Entries.Where(it => it.Capture is not null && scope.MaySee(it.Connector)).Select(Describe).ToList());

    public async Task<ManifestStep?> CheckAsync(ObjectChange change)
    {
        if (change.Action != StepAction.Delete)
            return change.Present is null ? await CheckCreationAsync(change) : await CheckChangeAsync(change);
        var source = Catalog.Entries[change.Name];
        if (ControlOf(change.Name).StoredIn(Catalog).OtherReader is null)
            scope.Require("DeleteConnector", Permission.OnConnector(AclOperation.Delete, source.Connector));
        return await scope.CheckAsync(change, CatalogScript.DropOf(source));
    }

    /// <summary>A condition may have commas, so its option is repeated.</summary>
    private static string OptionsOf(JsonObject request) => string.Join(", ",
        from member in request
        where member.Value is not (null or JsonArray { Count: 0 })
        let items = (member.Value as JsonArray)?.GetValues<string>() ?? [$"{member.Value}"]
        from value in member.Key == Where.Name ? items : [string.Join(',', items)]
        select $"{OptionNames.GetValueOrDefault(member.Key, member.Key)} = {SqlText.Quote(value)}");

    private SourceControl ControlOf(string name) => new(scope.Permitted, scope.All, name);

    private Declaration Describe(CatalogEntry source)
    {
        var described = _fields.Describe(ManifestFormat.Sources, source.Name, ControlOf(source.Name).StoredIn(Catalog));
        described.Values[Rename.Name] = source.Capture?.Aliases is { } aliases ? Declaration.MapOf(aliases) : null;
        described.Values[Defaults.Name] = source.DefaultsOn(scope.All.Plugins.Context.Compatibility).Column.Name;
        var isNative = source.Rules >= CatalogEntry.NativeRules;
        described.Values[NativeSemantics.Name] = isNative;
        return isNative != source.OwnDefaults().HasNativeSemantics ? described
            : described with { Implied = [.. described.Implied, NativeSemantics.Name] };
    }

    private async Task<ManifestStep> CheckCreationAsync(ObjectChange change)
    {
        var request = await _fields.RequestAsync(change, stored: null);
        request[Source.Name] = request[Tables.Name] = null;
        var tables = change.Subject.List(Tables)
            .ConvertAll(it => string.Join('.', it.Split('.', 2).Select(SqlType.Quote)));
        var step = await scope.CheckAsync(change,
            $"CREATE SOURCE {SqlType.Quote(change.Name)} FROM {SqlText.Quote(change.Subject.Text(Source) ?? "")} FOR "
            + (tables.Count == 0 ? "ALL TABLES" : $"TABLES ({string.Join(", ", tables)})")
            + (OptionsOf(request) is [_, ..] options ? $" WITH ({options})" : ""));
        var source = Catalog.Entries[change.Name];
        scope.Planned.TryAdd(source.Connector, new Dictionary<string, string>());
        return step with { Copies = source.Capture?.Declared ?? [] };
    }

    private async Task<ManifestStep?> CheckChangeAsync(ObjectChange change)
    {
        if (Array.Find([NativeSemantics, Defaults], change.Affects) is { } permanent)
            throw new ConfigException(permanent.Name, null, "cannot change; drop the source and create it again");
        var control = ControlOf(change.Name);
        if (OptionsOf(await _fields.RequestAsync(change, control.StoredIn(Catalog))) is not [_, ..] options)
            return null;
        var sql = $"ALTER SOURCE {SqlType.Quote(change.Name)} SET ({options})";
        var statement = (AlterSource)Parser.Parse(sql)[0];
        var (plan, tables) = await SqlCaptures.TranslatedAsync(
            () => control.PreviewAsync(statement, Catalog, scope.Cancellation), change.Name);
        var renames = change.Values.Where(it => it.Field == Rename).Select(it => $"the name of {it}");
        var step = PipelineFields.StepOf(change, plan with { Changes = [.. plan.Changes, .. renames] }, async () =>
        {
            await scope.ExecuteAsync(sql);
            scope.Warnings.Clear(); // The statement repeats its plan.
            await scope.Session.AwaitDefinitionsAsync(Catalog.Entries[change.Name], scope.Cancellation);
        });
        if (step is not null)
            await scope.Rehearsal.AlterAsync(statement, tables);
        return step;
    }
}
