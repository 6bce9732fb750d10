namespace Millrace.Schemas.Changes;

/// <summary>A setting that a source lacks, so that a copy of its topics can differ from its tables.</summary>
/// <param name="Value">The value that avoids the difference; null if the property must be removed.</param>
/// <param name="Effect">What happens without that.</param>
public sealed record ExactSetting(string Property, string? Value, string Effect)
{
    public override string ToString() =>
        Value is null ? $"{Effect}, because of {Property}" : $"{Effect} without {Property}={Value}";
}

/// <summary>
/// event.profile=exact: the defaults under which a source's events equal its tables. A property that is given overrides
/// the profile.
/// </summary>
public static class ExactProfile
{
    public const string Property = "event.profile";
    public const string Name = "exact";
    public const string ReplacesNull = "value.converter.replace.null.with.default";
    public const string Flatten = "ExtractNewRecordState";
    private const string Polling = "jdbcsource";

    /// <summary>The defaults that the profile changes. Each source takes those that it has.</summary>
    private static readonly Dictionary<string, string> Defaults = new()
    {
        ["key.converter.replace.null.with.default"] = "false",
        [ReplacesNull] = "false",
        ["skipped.operations"] = "none",
        ["provide.transaction.metadata"] = "true",
        ["interval.handling.mode"] = "string",
        ["bigint.unsigned.handling.mode"] = "precise",
        ["enable.time.adjuster"] = "false",
        ["column.propagate.source.type"] = ".*",
    };

    private static readonly ExactSetting[] Filters =
    [
        new("column.include.list", null, "columns are left out"),
        new("column.exclude.list", null, "columns are left out"),
        new("field.exclude.list", null, "fields are left out"),
        new("column.mask.*", null, "values are masked"),
        new("column.truncate.*", null, "values are truncated"),
        new("snapshot.select.statement.overrides", null, "the snapshot can leave rows out"),
        new("snapshot.collection.filter.overrides", null, "the snapshot can leave documents out"),
        new("snapshot.include.collection.list", null, "the snapshot can leave tables out"),
        new("cursor.pipeline", null, "changes can be left out"),
        new("gtid.source.includes", null, "the changes of some servers can be left out"),
        new("gtid.source.excludes", null, "the changes of some servers can be left out"),
        new("message.key.columns", null, "rows with one key replace each other"),
    ];

    public static bool IsOn(IReadOnlyDictionary<string, string> properties) =>
        string.Equals(properties.GetValueOrDefault(Property)?.Trim(), Name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether a source has the profile. The polling source and MongoDB's own class do not.</summary>
    public static bool IsAvailable(IReadOnlyDictionary<string, string> properties) =>
        new SourceSettings(properties) is var source && !source.IsOf(Polling) && !source.IsOf("mongosource");

    /// <summary>Returns the value that a source's properties give or their profile implies; null for its default.
    /// </summary>
    public static string? Effective(IReadOnlyDictionary<string, string> properties, string name) =>
        properties.GetValueOrDefault(name)?.Trim() ?? (IsOn(properties) ? Defaults.GetValueOrDefault(name) : null);

    /// <summary>Lists the settings of a CDC source under which a copy of its topics can differ from its tables.
    /// </summary>
    /// <param name="properties">As they were given, without defaults.</param>
    public static IReadOnlyList<ExactSetting> Differences(IReadOnlyDictionary<string, string> properties)
    {
        var source = new SourceSettings(properties);
        if (!IsAvailable(properties))
            return source.IsOf(Polling) ? [new("connector.class", null, "deletes and some updates are missing")] : [];
        return
        [
            .. OfChanges(source), .. source.IsOf("mongodb") ? [] : OfValues(source), .. OfFilters(properties),
            .. source.Transforms.SelectMany(name => OfTransform(source, $"transforms.{name}")),
        ];
    }

    private static IEnumerable<ExactSetting> OfChanges(SourceSettings source)
    {
        var skipped = (source["skipped.operations"] ?? "t").Split(',', StringSplitOptions.TrimEntries);
        if (skipped.Any(operation => operation is "c" or "u" or "d"))
            yield return new("skipped.operations", "none", "some changes are not sent");
        else if (source.HasTruncates && skipped.Contains("t"))
            yield return new("skipped.operations", "none", "truncates are not sent");
        if (source["provide.transaction.metadata"] != "true")
            yield return new("provide.transaction.metadata", "true", "a view can show part of a transaction");
        if (source["snapshot.mode"] is "no_data" or "never" or "schema_only")
            yield return new("snapshot.mode", "initial", "rows from before the first start are missing");
        if (source["snapshot.mode"] == "initial_only")
            yield return new("snapshot.mode", "initial", "changes after the snapshot are missing");
        if (source["event.processing.failure.handling.mode"] is not (null or "fail"))
            yield return new("event.processing.failure.handling.mode", "fail", "unconvertible changes are skipped");
        if (source["errors.tolerance"] == "all")
            yield return new("errors.tolerance", "none", "changes on which a transform fails are skipped");
        if (source["cursor.oversize.handling.mode"] == "skip")
            yield return new("cursor.oversize.handling.mode", "split", "large documents are skipped");
    }

    /// <param name="prefix">What the transform's properties begin with.</param>
    private static IEnumerable<ExactSetting> OfTransform(SourceSettings source, string prefix)
    {
        var type = (source[$"{prefix}.type"] ?? "").Split('.')[^1].Split('$')[0];
        if (type is "filter" or "cast" or "maskfield" or "replacefield" or "timezoneconverter")
            yield return new(prefix, null, type == "filter" ? "changes are left out" : "values are changed");
        if (type is not ("extractnewrecordstate" or "extractnewdocumentstate"))
            yield break;
        if (source.HasTruncates)
            yield return new(prefix, null, "truncates are dropped");

        // The two older properties drop both the event and its tombstone as soon as one of them is given.
        var events = source[$"{prefix}.delete.handling.mode"];
        var tombstones = source[$"{prefix}.drop.tombstones"];
        var isDropped = (events ?? tombstones) is not null && events is null or "drop" && tombstones != "false";
        var mode = $"{prefix}.delete.tombstone.handling.mode";
        if (source[mode] is { } given ? given == "drop" : isDropped)
            yield return new(mode, "tombstone", "deletes are dropped");
    }

    private static IEnumerable<ExactSetting> OfValues(SourceSettings source)
    {
        if (source[ReplacesNull] != "false" && source["value.converter.ignore.default.for.nullables"] != "true")
            yield return new(ReplacesNull, "false", "NULL becomes the column's default");
        foreach (var transform in TransformsOfRows(source))
        {
            var property = $"transforms.{transform}.replace.null.with.default";
            if ((source[property] ?? (source[Property] == Name ? "false" : "true")) != "false")
                yield return new(property, "false", "NULL becomes the column's default");
        }
        if (source["decimal.handling.mode"] == "double")
            yield return new("decimal.handling.mode", "precise", "decimals are rounded to doubles");
        if (source["time.precision.mode"] == "connect")
            yield return new("time.precision.mode", "microseconds", "times are cut to milliseconds");
        if (source.IsOf("postgres") && source["interval.handling.mode"] != "string")
            yield return new("interval.handling.mode", "string", "months and days of intervals become hours");
        var isMySql = source.IsOf("mysql") || source.IsOf("mariadb");
        if (isMySql && source["bigint.unsigned.handling.mode"] != "precise")
            yield return new("bigint.unsigned.handling.mode", "precise", "a large bigint unsigned becomes negative");
        if (isMySql && source["enable.time.adjuster"] != "false")
            yield return new("enable.time.adjuster", "false", "the years 0 to 99 become 1970 to 2069");
        if (source[Property] != Name)
            yield return new(Property, Name, "values that no event type holds, such as NaN, are replaced");
    }

    /// <summary>The transform that flattens events, and Kafka's transforms of values after it.</summary>
    private static IEnumerable<string> TransformsOfRows(SourceSettings source)
    {
        return source.Transforms.SkipWhile(name => !Is(name, Flatten))
            .Where(name => Is(name, Flatten) || Is(name, "$Value"));

        bool Is(string name, string type) =>
            source[$"transforms.{name}.type"]?.EndsWith(type, StringComparison.OrdinalIgnoreCase) == true;
    }

    /// <summary>The name of a rule can hold a salt, so only its family is reported.</summary>
    private static IEnumerable<ExactSetting> OfFilters(IReadOnlyDictionary<string, string> properties) =>
        Filters.Where(filter => properties.Any(given => given.Value.Trim().Length > 0
            && given.Key.StartsWith(filter.Property.TrimEnd('*'), StringComparison.Ordinal)));

    /// <summary>A source's effective values, in lower case.</summary>
    private sealed class SourceSettings(IReadOnlyDictionary<string, string> properties)
    {
        public string? this[string name] => Effective(properties, name)?.ToLowerInvariant();

        public string[] Transforms =>
            properties.GetValueOrDefault("transforms", "").Split(',', StringSplitOptions.TrimEntries);

        public bool HasTruncates => !IsOf("mongodb") && !IsOf("sqlserver");

        /// <summary>A connector without a class is PostgreSQL's.</summary>
        public bool IsOf(string product) =>
            (this["connector.class"] ?? "postgres").Contains(product, StringComparison.Ordinal);
    }
}
