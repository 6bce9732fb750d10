using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Web.Rest;
using static Millrace.Web.Manifests.ManifestFormat;

namespace Millrace.Web.Manifests;

/// <summary>
/// Translates between a pipeline or source and its declaration. A file says what is to be, whereas a
/// <see cref="PipelineRequest"/> says what to add and to remove.
/// </summary>
internal sealed class PipelineFields(ManifestScope scope)
{
    private static readonly (Field List, string Removal)[] GrowingLists =
    [
        .. PipelineOption.All.Where(removal => removal.Declared.Removes is not null)
            .Select(removal => (Of(removal.Declared.Removes ?? ""), removal.Key)),
    ];

    private static readonly Field[] ReplacedLists =
        [Tables, Of(nameof(PipelineOptions.Operations)), Of(nameof(PipelineOptions.ChangedColumns))];

    /// <summary>Returns null for a plan that changes nothing.</summary>
    public static ManifestStep? StepOf(ObjectChange change, PipelinePlan plan, Func<Task> run)
    {
        plan.RequireNoError();
        var policies = change.Values.Where(it => it.Field.Default is not null).Select(it => $"{it}");
        if (plan.Changes.Count == 0) // The definition may have a policy that its capture lacks.
            plan = plan with { Changes = [.. policies] };
        return plan is { Exists: true, Changes: [], Tables: [] } ? null : change.StepOf(run) with
        {
            Changes = [.. plan.Changes, .. plan.RemovedTables.Select(table => $"{table} is no longer followed")],
            Copies = plan.ContinuesTarget ? [] : plan.Tables,
            Warnings = [.. plan.Findings.Select(finding => $"{finding.Problem}\n  Fix: {finding.Fix}")],
        };
    }

    /// <summary>The members of the request that makes a change.</summary>
    public static JsonObject RequestOf(ObjectChange change)
    {
        var (wanted, present) = (change.Subject, change.Present);
        var request = Declaration.ObjectOf(
            from field in wanted.Section.Fields
            where present is null || change.Affects(field) || (field == Adopt && wanted.Values.ContainsKey(field.Name))
            let value = wanted.Values[field.Name] ?? (change.Affects(field) ? present?.DefaultOf(field) : null)
            select (field.Name, value?.DeepClone()));
        request[Where.Name] = Rules(Where, ':');
        request[Rename.Name] = Rules(Rename, '=');
        request[TableMode.Name] = Rules(TableMode, '=');
        foreach (var list in ReplacedLists.Where(it => change.Affects(it)))
            request[list.Name] = Declaration.ArrayOf(wanted.List(list).DefaultIfEmpty("*"));
        if (change.Affects(Cast))
            request[Cast.Name] = Declaration.ArrayOf(wanted.List(Cast).Prepend(CastRules.None));
        foreach (var layout in new[] { OrderBy, PartitionBy }.Where(it => change.Affects(it)))
        {
            var removals = present?.List(layout).Select(StoreLayout.RemovalOf) ?? [];
            request[layout.Name] = Declaration.ArrayOf(removals.Concat(wanted.List(layout)));
        }
        foreach (var (list, removal) in GrowingLists)
        {
            request[list.Name] = Declaration.ArrayOf(wanted.List(list));
            request[removal] = Declaration.ArrayOf(present?.List(list).Except(wanted.List(list)) ?? []);
        }

        return request;

        JsonArray Rules(Field field, char separator) => wanted.Map(field).Keys.Any(table => table.Contains('*'))
            ? throw new ConfigException(field.Name, null, "takes the names of tables, without *")
            : Declaration.ArrayOf(present is null
                ? wanted.Map(field).Select(it => $"{it.Key}{separator}{it.Value}")
                : change.Values.Where(it => it.Field == field).Select(it => $"{it.Key}{separator}{it.After}"));
    }

    /// <summary>The same for a link that exists. A URL without a password keeps the stored one.</summary>
    public static JsonObject RequestOfLink(ObjectChange change)
    {
        var request = RequestOf(change);
        foreach (var list in new[] { Of(nameof(PipelineRequest.Topics)), Of(nameof(PipelineRequest.Groups)) })
            request[list.Name] = Declaration.ArrayOf(change.Subject.List(list).DefaultIfEmpty("*"));
        var password = change.Subject.Text(SourcePassword);
        request[Source.Name] = change.Subject.Text(Source);
        request[SourcePassword.Name] = IsHidden(password) ? null : password;
        return request;
    }

    public Declaration Describe(string name, LinkDefinition link)
    {
        var request = new PipelineRequest(link.SourceUrl, link.Target)
        {
            SourcePassword = link[LinkDefinition.PasswordProperty] is { Length: > 0 } shown ? shown : null,
            Topics = link.Topics,
            Exclude = link.Exclude,
            Groups = link.Groups,
            Accept = link.Accept,
            MaxRateBytes = link.MaxRateBytes,
            Compatibility = scope.All.Plugins.Context.Compatibility.Column.Name,
        };
        var values = JsonSerializer.SerializeToNode(request, RestBodies.SnakeCase)!;
        var declared = ManifestFormat.Pipelines.Fields.Where(it => it.Type != FieldType.Map)
            .Select(it => (it.Name, values[it.Name]?.DeepClone()));
        return new Declaration(ManifestFormat.Pipelines, name, Declaration.ObjectOf(declared))
        {
            Implied = [Adopt.Name, Defaults.Name],
        };
    }

    /// <summary>Consent to replace rows was for the tables of its time, so it is not exported.</summary>
    public Declaration Describe(Section section, string name, StoredPipeline stored)
    {
        var values = ValuesOf(stored.Definition);
        var defaults = scope.All.Plugins.Context.Compatibility.OfObject(stored.Definition.Compatibility);
        values[Defaults.Name] = defaults.Column.Name;
        foreach (var (key, policy) in ValuesOf(InEffect(stored)))
        {
            if (policy is JsonValue && values[key] is not null)
                values[key] = policy.DeepClone();
        }

        var rules = stored.Definition.Rules;
        values[Where.Name] = Declaration.ObjectOf(rules.Select(it => (it.Key, (JsonNode?)it.Value.Where)));
        values[Rename.Name] = Declaration.ObjectOf(rules.Select(it => (it.Key, (JsonNode?)it.Value.Name)));
        values[TableMode.Name] = Declaration.ObjectOf(rules.Select(it => (it.Key, (JsonNode?)it.Value.Mode)));
        foreach (var login in LoginsOf(stored))
        {
            var shown = login.Properties.GetValueOrDefault(login.Scheme.PasswordProperties[0], "");
            values[login.Url.Name] = UrlOf(login.Database);
            values[login.Password.Name] = IsHidden(shown) ? Secrets.Hidden : HasReference(shown) ? shown : null;
        }

        scope.Warnings.AddRange(OmissionsOf(section, name, stored, defaults));
        var declared = new Declaration(section, name, values) { Implied = [Adopt.Name] };
        var omitsTopics = defaults.WritesTopicsOnRequest && !stored.Status.IsStream
            && stored.Definition is { Events: null, Partitions: null };
        if (!omitsTopics)
            return declared;
        var noTopics = Of(nameof(PipelineOptions.NoTopics));
        values[noTopics.Name] = InEffect(stored).NoTopics;
        return declared with { Defaults = new Dictionary<Field, JsonNode> { [noTopics] = true } };
    }

    /// <summary>Warnings about what a declaration cannot express.</summary>
    private static IEnumerable<string> OmissionsOf(
        Section section, string name, StoredPipeline stored, Compatibility defaults)
    {
        var columns = new[] { TableSelection.MaskProperty, TableSelection.ColumnsProperty }
            .SelectMany(property => SourceProperties.ColumnsIn(stored.Capture, property));
        if (SourceProperties.TablesIn(stored.Capture) is null || columns.Contains(null))
            yield return $"{section.Kind} {name} lacks the lists that were set on {stored.Status.Capture}";
        var prefix = stored.Capture.GetValueOrDefault(CaptureProperties.TopicPrefix, name);
        if (defaults.WritesTopicsOnRequest && stored.Definition.Topics is null && prefix != name)
            yield return $"the topics of {section.Kind} {name} begin with {prefix}, the name of its capture. On "
                + "another server, the file's first reader of that database names them";
        foreach (var withheld in stored.Status.Findings.Where(it => it.Name == NewColumns.Withheld))
            yield return $"in {section.Kind} {name}, {withheld.Problem}. A {section.Kind} that the file creates would "
                + "publish that column in clear, so first give it a rule or exclude it";
    }

    /// <summary>The request with the logins that it needs.</summary>
    /// <param name="stored">Null for a creation.</param>
    public async Task<JsonObject> RequestAsync(ObjectChange change, StoredPipeline? stored)
    {
        var request = RequestOf(change);
        foreach (var login in LoginsOf(stored).Where(it => change.Affects(it.Url) || change.Affects(it.Password)))
        {
            var (url, password) = (change.Subject.Text(login.Url) ?? "", change.Subject.Text(login.Password));
            request[login.Url.Name] = url;
            request[login.Password.Name] = password = IsHidden(password) ? null : password;
            if (await HasReferenceAlreadyAsync(login, url, password))
                request[login.Url.Name] = request[login.Password.Name] = null;
        }

        Field[] secret = [Source, SourcePassword, Target, TargetPassword];
        return Array.Find(secret, field => IsHidden((string?)request[field.Name])) is not { } hidden ? request
            : throw new ConfigException(hidden.Name, null, "has a hidden secret; write a reference in its place");
    }

    /// <summary>The capture's own properties count, because a user may have patched them.</summary>
    private static PipelineRequest InEffect(StoredPipeline stored)
    {
        return new()
        {
            EventTrigger = Given(MigrationProperties.EventTrigger) == "true",
            NoTopics = stored.Definition.Topics is not null || !JournalProperties.HasTopics(stored.Capture),
            SetReplicaIdentity = Given(SourceProperties.SetsIdentities) == "true",
            MaxSourceWalBytes = long.TryParse(Given(JournalProperties.MaxSourceLogBytes.Name), out var max) ? max : 0,
            MaxCopyRate = long.TryParse(Given(JournalProperties.CopyRate.Name), out var rate) ? rate : 0,
            MaxSnapshotAgeMs = long.TryParse(Given(JournalProperties.MaxSnapshotAgeMs.Name), out var age) ? age : 0,
            MaxSourceConnections =
                int.TryParse(Given(JournalProperties.MaxSourceConnections.Name), out var count) ? count : 0,
            OnGap = Given(SnapshotProperties.GapPolicy.Name) is var policy
                and (PipelineOptions.Resync or SnapshotProperties.CautiousResync) ? policy : PipelineOptions.Stop,
        };

        string? Given(string property) => stored.Capture.GetValueOrDefault(property);
    }

    private static JsonObject ValuesOf(PipelineOptions options) =>
        JsonSerializer.SerializeToNode(options, RestBodies.SnakeCase)!.AsObject();

    private static bool IsHidden(string? text) => text?.Contains(Secrets.Hidden, StringComparison.Ordinal) == true;

    private static bool HasReference(string text) => ConfigReferences.In(text).Any();

    private static string UrlOf(KnownDatabase database)
    {
        var user = database.User is { Length: > 0 } name ? $"{Uri.EscapeDataString(name)}@" : "";
        var query = string.Join('&', database.Parameters.Select(
            it => $"{it.Key}={Uri.EscapeDataString(it.Value).Replace("%2A", "*", StringComparison.Ordinal)}"));
        return string.Join($"://{user}", database.Address.Split("://", 2)) + (query.Length == 0 ? "" : $"?{query}");
    }

    private IEnumerable<Login> LoginsOf(StoredPipeline? stored)
    {
        if (stored is null)
            yield break;
        var (source, target) = stored.Definition;
        yield return new(Source, SourcePassword, source, scope.All.Plugins.SourceOf(source.Address), stored.Capture)
        {
            IsShared = stored.OtherReader is not null,
        };
        if (!stored.IsOfSql)
            yield return new(Target, TargetPassword, target, stored.Pair.Target, stored.Sink);
    }

    /// <summary>A reference may be masked, or another reader of the capture may have stored its own.</summary>
    private async Task<bool> HasReferenceAlreadyAsync(Login login, string text, string? password)
    {
        var url = login.Url == Source ? DatabaseUrl.OfSource(scope.All.Plugins, text, password)
            : DatabaseUrl.OfTarget(scope.All.Plugins, text, password);
        if (!HasReference(url.Password) || !login.Database.HasUrlOf(KnownDatabase.Of(url)))
            return false;
        var key = url.Scheme.PasswordProperties[0];
        var value = url.Scheme.LoginOf(url)[key];
        var shown = login.Properties.GetValueOrDefault(key, "");
        return value != shown && (Secrets.Shown(key, value) == shown || (login.IsShared && HasReference(shown)))
            && await new DeclaredConnectors(scope).DifferingAsync(
                login.Properties[CaptureProperties.Name], login.Properties.With([new(key, value)])) is [];
    }

    /// <param name="Properties">Those of the connector that has the login.</param>
    private sealed record Login(Field Url, Field Password, KnownDatabase Database, UrlScheme Scheme,
        IReadOnlyDictionary<string, string> Properties)
    {
        public bool IsShared { get; init; }
    }
}
