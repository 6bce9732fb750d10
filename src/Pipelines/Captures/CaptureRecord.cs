using System.Collections.Immutable;
using System.Text.Json;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Released;

namespace Millrace.Pipelines.Captures;

/// <summary>What one reader of a capture wants.</summary>
/// <param name="Target">Null for SQL, which has no connector.</param>
internal sealed record ReaderRecord(PipelineDefinition Definition, TargetScheme? Target)
{
    /// <inheritdoc cref="ReleasedPipelines.IsReleased"/>
    public bool IsReleased { get; init; }
}

internal sealed record PropertyKey(string Connector, string Property);

/// <summary>
/// A capture with its readers, from which their connectors' properties are derived. Immutable and pure. Invariants:
/// 1. A record that is read from stored connectors derives exactly their properties.
/// 2. An override lasts until a change gives its property another derived value, or sets it.
/// </summary>
/// <param name="Name">The source connector.</param>
internal sealed record CaptureRecord(string Name, SourceScheme Source)
{
    /// <summary>0 until it is first stored.</summary>
    public long Version { get; init; }

    /// <summary>By the names of the pipelines, and of SQL's readers.</summary>
    public ImmutableSortedDictionary<string, ReaderRecord> Readers { get; init; } =
        ImmutableSortedDictionary.Create<string, ReaderRecord>(StringComparer.Ordinal);

    /// <summary>What users have set in the place of derived properties. An empty value stands for none.</summary>
    public ImmutableDictionary<PropertyKey, string> Overrides { get; init; } = [];

    /// <summary>The expressions that a user has written into the capture's lists of columns, by property.</summary>
    public ImmutableDictionary<string, string[]> ColumnExpressions { get; init; } = [];

    /// <summary>Whether the stored capture has its readers' lists, which they then keep.</summary>
    public bool HasOwnLists { get; init; }

    /// <summary>The same for the lists of its topics.</summary>
    public bool HasListsOfTopics { get; init; }

    /// <summary>The readers whose tables are in the capture's topics, if it writes any.</summary>
    public IEnumerable<KeyValuePair<string, ReaderRecord>> Served =>
        Readers.Where(it => it.Value.Definition.Topics is null);

    public ImmutableList<RepairRequest> Repairs { get; init; } = [];

    /// <summary>
    /// Reads a stored record. Where an earlier release or a PATCH has written the connectors, the readers' definitions
    /// are taken from those, and whatever no definition explains becomes an override.
    /// </summary>
    /// <param name="targetOf">Returns the product of a target's address.</param>
    public static CaptureRecord Of(
        string name, SourceScheme source, CaptureRows rows, Func<string, TargetScheme> targetOf)
    {
        var empty = new CaptureRecord(name, source)
        {
            Version = rows.Version,
            HasOwnLists = ReaderLists.ReadersIn(rows.Capture).Any(),
            HasListsOfTopics = ReaderLists.Of(rows.Capture, name) is not null,
            Repairs = [.. RepairRequest.AllOf(rows.Capture)],
            ColumnExpressions = DerivedProperties.ColumnLists.ToImmutableDictionary(it => it, ExpressionsOf),
        };
        var ofSql = rows.Capture.ContainsKey(CaptureProperties.UsedBySql.Name)
            ? ReaderLists.ReadersIn(rows.Capture).Where(IsOfSql).DefaultIfEmpty(ReaderLists.Sql) : [];
        var stored = rows.Record is { Readers.Length: > 0 } kept ? Unpack(kept.Readers) : [];
        var names = rows.Sinks.Keys.Concat(ofSql).ToList();
        if (names.TrueForAll(stored.ContainsKey) && Adopted(reader => stored[reader]) is { Overrides.IsEmpty: true } it)
            return it;
        return Adopted(reader => PipelineDefinition.Of(rows.Sinks.GetValueOrDefault(reader) ?? SqlSinkOf(reader),
            ReaderLists.PropertiesFor(rows.Capture, reader)));

        CaptureRecord Adopted(Func<string, PipelineDefinition> definitionOf) => (empty with
        {
            Readers = empty.Readers.AddRange(
                names.Select(reader => KeyValuePair.Create(reader, ReaderOf(reader, definitionOf(reader))))),
        }).Overriding(property => (rows.Sinks.GetValueOrDefault(property.Connector) ?? rows.Capture)
            .GetValueOrDefault(property.Property, ""));

        ReaderRecord ReaderOf(string reader, PipelineDefinition definition) =>
            rows.Sinks.GetValueOrDefault(reader) is not { } sink ? new(definition, Target: null)
            : new(definition, targetOf(definition.Target.Address)) { IsReleased = ReleasedPipelines.IsReleased(sink) };

        Dictionary<string, string> SqlSinkOf(string reader) =>
            stored.TryGetValue(reader, out var known) ? new() { [PipelineDefinition.Property] = known.Encode() } : [];

        string[] ExpressionsOf(string property) =>
        [
            .. ConnectorConfig.Split(rows.Capture.GetValueOrDefault(property, ""))
                .Where(item => TableSelection.NameOf(item, TableSelection.ColumnParts) is null),
        ];
    }

    public static bool IsOfSql(string reader) => reader.StartsWith(SqlSource.ReaderPrefix, StringComparison.Ordinal);

    /// <summary>The derived properties of one connector, with its overrides.</summary>
    public Dictionary<string, string> PropertiesOf(string connector)
    {
        var properties = DerivedProperties.Of(this, connector);
        foreach (var (key, value) in Overrides.Where(it => it.Key.Connector == connector))
            properties[key.Property] = value;
        if (connector != Name)
        {
            var isMarked = Readers[connector].IsReleased && properties[PipelineDefinition.Property].Length > 0;
            properties[ReleasedPipelines.Mark] = isMarked ? "true" : "";
        }

        return properties;
    }

    /// <summary>The connectors that it derives: the pipelines' sinks, and then the capture.</summary>
    public IEnumerable<string> Connectors() => Readers.Keys.Where(reader => !IsOfSql(reader)).Append(Name);

    /// <summary>Adds or changes a reader. The capture's policies stay, because all its readers rely on them.</summary>
    /// <param name="reader">Null removes it.</param>
    public CaptureRecord With(string name, ReaderRecord? reader)
    {
        var changed = With(reader is null ? Readers.Remove(name) : Readers.SetItem(name, reader));
        var policies = SourceProperties.OfCheckedPolicies(Source, new PipelineRequest());
        return changed.Setting(Name, PropertiesOf(Name).Where(it => policies.ContainsKey(it.Key)).ToDictionary());
    }

    /// <summary>Gives all readers another source.</summary>
    public CaptureRecord With(KnownDatabase source) => With(Readers.SetItems(Readers.Select(it => KeyValuePair.Create(
        it.Key, it.Value with { Definition = it.Value.Definition with { Source = source } }))));

    /// <summary>Puts sources in SQL in the place of the reader that has stood for them all.</summary>
    public CaptureRecord Separating(IEnumerable<string> sources) =>
        Readers.GetValueOrDefault(ReaderLists.Sql) is not { } common ? this
        : sources.Except(Readers.Keys).Aggregate(this, (record, source) => record.With(source, common))
            .With(ReaderLists.Sql, reader: null);

    /// <summary>Gives properties of a connector these values, whatever a user has patched.</summary>
    public CaptureRecord Setting(string connector, IReadOnlyDictionary<string, string> properties)
    {
        var derived = Derived();
        return Overriding(key => key.Connector == connector && properties.TryGetValue(key.Property, out var value)
            ? value
            : Overrides.GetValueOrDefault(key) ?? derived[key]);
    }

    /// <summary>Makes a connector's properties follow from its definition again.</summary>
    public CaptureRecord Resetting(string connector, IEnumerable<string> properties) =>
        this with { Overrides = Overrides.RemoveRange(properties.Select(it => new PropertyKey(connector, it))) };

    /// <summary>The stored form of its readers.</summary>
    public string Pack() => StoredJson.Pack(
        JsonSerializer.Serialize(Readers.ToDictionary(it => it.Key, it => it.Value.Definition.Encode())));

    private static Dictionary<string, PipelineDefinition> Unpack(string packed) =>
        (JsonSerializer.Deserialize<Dictionary<string, string>>(StoredJson.Unpack(packed)) ?? [])
            .ToDictionary(it => it.Key, it => PipelineDefinition.Parse(it.Value));

    private CaptureRecord With(ImmutableSortedDictionary<string, ReaderRecord> readers)
    {
        var changed = this with { Readers = readers };
        var (old, now) = (Derived(), changed.Derived());
        return changed with
        {
            Overrides = Overrides.RemoveRange(Overrides.Keys.Where(key => old[key] != now.GetValueOrDefault(key))),
        };
    }

    private Dictionary<PropertyKey, string> Derived() => new(
        from connector in Connectors()
        from property in DerivedProperties.Of(this, connector)
        select KeyValuePair.Create(new PropertyKey(connector, property.Key), property.Value));

    private CaptureRecord Overriding(Func<PropertyKey, string> valueOf) => this with
    {
        Overrides = Derived().Where(it => it.Value != valueOf(it.Key))
            .ToImmutableDictionary(it => it.Key, it => valueOf(it.Key)),
    };
}
