using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Definitions;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>The connector's properties that choose a record's tables, and that apply to each table.</summary>
internal sealed class TableSettings(ConnectorConfig config)
{
    public const string Tables = "iceberg.tables";

    /// <summary>As many as the metadata files that Iceberg keeps by write.metadata.previous-versions-max.</summary>
    private const int KeptOfUpserts = 100;
    private readonly IReadOnlyList<string> _tables = config[IcebergProperties.Tables];
    private readonly Dictionary<string, string[]> _ofTopic = [];
    private readonly Dictionary<string, UserPattern> _routes = config.Family("iceberg.table.")
        .Where(p => p.Key.EndsWith(".route-regex", StringComparison.Ordinal))
        .ToDictionary(p => p.Key["iceberg.table.".Length..^".route-regex".Length],
            p => new UserPattern(p.Key, p.Value));

    public string Connector => config.Name;

    public bool Upserts { get; } = config[IcebergProperties.UpsertModeEnabled];

    public Cells Cells { get; } = new(config.AllowedLosses);

    public NewColumns NewColumns { get; } = new(typesAllTimes: true)
    {
        DecimalScale = config[IcebergProperties.DecimalScale],
        TimeOfDay = config[IcebergProperties.TimeAsString] ? ColumnTypes.String : ColumnTypes.Time,
    };

    public bool Rounds { get; } = config.AllowedLosses.HasFlag(Loss.Rounding);

    public bool Creates { get; } = config[IcebergProperties.AutoCreateEnabled];

    public bool Evolves { get; } = config[IcebergProperties.EvolveSchemaEnabled];

    public bool Maintains { get; } = config[IcebergProperties.MaintenanceEnabled];

    /// <summary>S3 Tables expires snapshots itself, but not those of a table that names a retention.</summary>
    public bool NamesRetention => Maintains && !IsS3Tables;

    public bool IsS3Tables => config[IcebergProperties.RestSigningName] == "s3tables"
        || config[IcebergProperties.Warehouse].Contains("s3tablescatalog/", StringComparison.Ordinal);

    public bool IsDynamic => _tables.Count == 0;

    public string RouteField { get; } = config[IcebergProperties.RouteField];

    public bool IsRouted => RouteField.Length > 0;

    /// <summary>The tables whose names do not depend on a record.</summary>
    public IEnumerable<string> Fixed => _tables.Where(name => !NameTemplate.HasTopic(name))
        .Union(config[SinkProperties.Topics].SelectMany(OfTopic));

    public static bool IsName(string name) => name.Length <= 255 && name.Split('.') is { Length: > 1 } parts
        && parts.All(part => part.Length > 0 && part.All(c => char.IsLetterOrDigit(c) || c is '_' or '-'));

    /// <summary>The tables that get a record; null if it has no value in the route field.</summary>
    /// <exception cref="FieldException">The route field does not name a table.</exception>
    public string[]? TablesOf(SinkRecord record)
    {
        if (!IsRouted)
            return OfTopic(record.Topic);
        if (record.Find(RouteField)?.Value.Text is not { } route)
            return null;
        if (_tables.Count > 0)
            return [.. OfTopic(record.Topic).Where(name => _routes.GetValueOrDefault(name)?.IsMatch(route) == true)];
        return IsName(route) ? [route.ToLowerInvariant()]
            : throw new FieldException(RouteField, "the value is not NAMESPACE.TABLE of letters, digits, _ and -");
    }

    public string[] OfTopic(string topic) => _ofTopic.TryGetValue(topic, out var names) ? names : _ofTopic[topic] =
    [
        .. _tables.Select(name => NameTemplate.WithTopic(name,
            string.Concat(topic.Select(c => char.IsLetterOrDigit(c) ? c : '_')))).Distinct(),
    ];

    /// <summary>Whether the tables follow from the properties and the topics that are read.</summary>
    public bool NamesAllTables => _tables.Count > 0 && (config[SinkProperties.Transforms].Count == 0
        || !_tables.Any(name => NameTemplate.HasTopic(name)));

    /// <summary>Whether one topic alone fills its tables.</summary>
    public bool HasTablesOfItsOwn => !IsRouted
        && (config[SinkProperties.Topics].Count == 1 || _tables.All(name => NameTemplate.HasTopic(name)));

    public string Branch(string table) =>
        Of(table, IcebergProperties.DefaultCommitBranch) is { Length: > 0 } branch ? branch : "main";

    public IReadOnlyList<string> IdColumns(string table)
    {
        var ids = Of(table, IcebergProperties.DefaultIdColumns)
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var unique = config[IcebergProperties.UniqueColumns];
        return Upserts && unique.Count > 0 && !unique.Except(ids).Any() ? unique : ids;
    }

    /// <summary>The request that creates a table for a record's columns. All but the id columns are optional.</summary>
    public JsonObject Creation(string table, Column columns, IReadOnlyList<string> key, StoreLayout? layout = null)
    {
        var ids = IdColumns(table) is { Count: > 0 } given ? given : Upserts ? key : [];
        if (ids.FirstOrDefault(id => columns.IndexOf(id) < 0) is { } missing)
            throw new FieldException(missing, "the record lacks this id column");
        var lastId = 0;
        var root = IcebergTypes.Numbered(
            columns with { Children = [.. columns.Children.Select(c => c with { IsRequired = ids.Contains(c.Name) })] },
            ref lastId);
        var terms = layout?.Partitions.Select(it => it.Period is null ? it.Column : $"{it.Period}({it.Column})");
        var fields = PartitionSpec.FieldsOf(
            terms is null ? Of(table, IcebergProperties.DefaultPartitionBy) : string.Join(',', terms), root);
        _ = new PartitionSpec(0, fields, root);
        var properties = new JsonObject { ["format-version"] = "2" };
        foreach (var (name, value) in config.Family(Tables + ".auto-create-props."))
            properties[name[(Tables + ".auto-create-props.").Length..]] = value;
        if (NamesRetention && !properties.ContainsKey(Expiry.MaxAge) && !properties.ContainsKey(Expiry.MinKept))
            AddRetention(properties);
        var schema = IcebergTypes.SchemaOf(root, 0, root.Children.Where(c => c.IsRequired).Select(c => c.Id));
        if (config[IcebergProperties.LowerCaseColumns])
            LowerCaseNames.Apply(schema, table, present: []);
        return new JsonObject
        {
            ["schema"] = schema,
            ["partition-spec"] = new JsonObject { ["spec-id"] = 0, ["fields"] = fields },
            ["properties"] = properties,
        };
    }

    /// <summary>
    /// Every reader parses all snapshots, so a table of upserts keeps few. The history of appends is what incremental
    /// readers consume, and stays for Iceberg's default time.
    /// </summary>
    private void AddRetention(JsonObject properties)
    {
        var intervals = (long)KeptOfUpserts * config[IcebergProperties.CommitIntervalMs];
        properties[Expiry.MaxAge] = $"{(Upserts ? Math.Min(intervals, Expiry.DefaultAgeMs) : Expiry.DefaultAgeMs)}";
        if (Upserts)
            properties[Expiry.MinKept] = $"{KeptOfUpserts}";
    }

    /// <summary>The table's own value, iceberg.table.TABLE.NAME, or else iceberg.tables.default-NAME.</summary>
    private string Of(string table, ConfigDefinition standard) =>
        config.All.GetValueOrDefault($"iceberg.table.{table}.{standard.Name[$"{Tables}.default-".Length..]}")
        ?? config.TextOf(standard);
}
