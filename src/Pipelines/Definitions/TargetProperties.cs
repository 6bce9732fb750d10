using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Transforms;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Definitions;

/// <summary>Derives the properties of a pipeline's sink. An empty value stands for a property that is absent.</summary>
internal sealed record TargetProperties(SourceScheme Source, TargetScheme Target)
{
    public const string DropsEnabled = "migrations.drop.enabled";
    public const string Skip = "migrations.skip";

    /// <summary>A table's name in the target, with $1 for its schema and $2 for its name in the source.</summary>
    public const string RoutedName = "transforms.name.replacement";
    private const string TableFormat = "collection.name.format";
    private const string CodeEnabled = "migrations.code.enabled";

    public bool HasDefinitions => Source.HasDefinitions && Target.HasDefinitions;

    /// <summary>Whether the target gets the source's own definitions, or else the types of its events.</summary>
    public bool CopiesSchema => HasDefinitions || (Source.HasDocuments && Target.HasDocuments);

    public bool AppliesCascades => Source.HidesCascades && Target.HasDefinitions;

    private bool FollowsMigrations => Source.HasDefinitions && Target.IsRelational;

    private bool RunsSourceCode => Source.CarriesCode && Source.Name == Target.Name;

    /// <summary>Whether a sink gives different names to equally named tables of different schemas.</summary>
    public static bool NamesSchemas(IReadOnlyDictionary<string, string> sink) =>
        sink.GetValueOrDefault(TableFormat, "").Contains("source.schema", StringComparison.Ordinal)
        || sink.GetValueOrDefault(RoutedName, "").Contains("$1", StringComparison.Ordinal);

    /// <summary>A sink that reaches the target, and is not yet a pipeline's.</summary>
    public Dictionary<string, string> OfSession(ConnectorPlugins plugins, string name, DatabaseUrl url) =>
        new Dictionary<string, string>
        {
            ["name"] = name,
            [SinkProperties.ConnectorClass] = plugins.ClassOf(Target),
            [SinkProperties.TopicsRegex] = name,
            [SinkProperties.RetryDelayMaxMs.Name] = SourceProperties.MaxRetryDelayMs,
        }.With(Target.PropertiesFor(Source)).With(OfUrl(url));

    /// <exception cref="ConnectorException">The URL has a parameter that the pipeline must set.</exception>
    public Dictionary<string, string> OfUrl(DatabaseUrl url)
    {
        var properties = Target.LoginOf(url);
        foreach (var (key, value) in Target.Form.Others == OtherParameters.OfSink ? url.Parameters : [])
        {
            if (key.Split('.')[0] is "name" or "connector" or "topics" or "transforms" or "pipeline")
                throw new ConnectorException($"the target's URL has {key}, which the pipeline sets", "remove it");
            properties[key] = value;
        }
        return properties;
    }

    /// <summary>What makes a session the reader of a capture. Here an empty value is one.</summary>
    /// <param name="prefix">The capture's topic.prefix.</param>
    /// <param name="hasSchemas">Whether the tables are of several schemas, so that their own names may collide.</param>
    public Dictionary<string, string> OfReader(string prefix, DatabaseUrl url, bool hasSchemas)
    {
        var properties = HasDefinitions ? new() { [TableFormat] = FormatOf(hasSchemas) }
            : OfTransforms(prefix, url, hasSchemas);
        properties[SinkProperties.TopicsRegex] = $@"{prefix}\.[^.]+\.(.+)";
        properties[PipelineSettings.CaptureProperty] = SourceProperties.NameOf(prefix);
        if (FollowsMigrations)
            properties["migrations.enabled"] = "true";
        if (RunsSourceCode)
            properties[CodeEnabled] = "false";
        if (AppliesCascades)
            properties["cascades.enabled"] = "true";

        // Such a source names unchanged values in a header, so no text needs to stand for one.
        if (Source.HasDefinitions)
            properties[SinkProperties.Placeholder] = "";
        return properties;
    }

    public string RoutedNameOf(DatabaseUrl url, bool hasSchemas) =>
        Target.PrefixOf(url) + (hasSchemas ? "$1_$2" : "$2");

    /// <summary>Each policy; null if the options do not have it.</summary>
    /// <exception cref="ConnectorException">A policy has no effect between these products.</exception>
    public Dictionary<string, string?> OfPolicies(PipelineOptions options)
    {
        if (options.AllowDrops == true && !FollowsMigrations)
            throw new ConnectorException("--allow-drops has no effect: migrations change only relational targets, "
                + "and only from a source that gives its tables' definitions", "remove the option");
        if (options.AllowSourceCode is not null && !RunsSourceCode)
            throw new ConnectorException(
                "--allow-source-code has no effect: this target gets no code from this source", "remove the option");
        return new()
        {
            [DropsEnabled] = PropertyLists.Unless(options.AllowDrops, standard: false),
            [CodeEnabled] = PropertyLists.Unless(options.AllowSourceCode, standard: null),
            [PipelineSettings.AdoptProperty] = PropertyLists.Unless(options.Adopt, standard: false),
            [PipelineSettings.JobsProperty] = PropertyLists.Unless(options.Jobs, PipelineSettings.DefaultJobs),
            [PipelineSettings.OnErrorProperty] = PropertyLists.Unless(options.OnError, PipelineOptions.Stop),
            [PipelineSettings.VerifyEveryProperty] = PropertyLists.Unless(options.VerifyEveryMs, standard: 0),
        };
    }

    public static Dictionary<string, string> OfDefinition(PipelineDefinition definition) => new()
    {
        [Skip] = string.Join(',', definition.SkipMigrations),
        [PipelineSettings.FromProperty] = definition.Source.Address,
        [PipelineSettings.ToProperty] = definition.Target.Address,
        [PipelineDefinition.Property] = definition.Encode(),
    };

    private string FormatOf(bool hasSchemas)
    {
        if (Source.KeepsSchemas && Target.KeepsSchemas)
            return "${source.schema}.${source.table}";
        return hasSchemas ? "${source.schema}_${source.table}" : "${source.table}";
    }

    /// <summary>Names each topic after its table, and turns documents into rows for a target that needs those.
    /// </summary>
    private Dictionary<string, string> OfTransforms(string prefix, DatabaseUrl url, bool hasSchemas)
    {
        var flattening = Target.HasDocuments ? null : Source.Flattening;
        var properties = new Dictionary<string, string>
        {
            [SinkProperties.Transforms] = flattening is null ? "name" : "name,row",
            ["transforms.name.type"] = "org.apache.kafka.connect.transforms.RegexRouter",
            ["transforms.name.regex"] = prefix + (Source.NamesDatabase ? @"\.[^.]+" : "") + @"\.([^.]+)\.(.+)",
            [RoutedName] = RoutedNameOf(url, hasSchemas),
        };
        if (flattening is not null)
            properties["transforms.row.type"] = Target.HasDefinitions ? nameof(DocumentToRow) : flattening;
        return properties;
    }
}
