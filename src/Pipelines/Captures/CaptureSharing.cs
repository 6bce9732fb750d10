using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Captures;

/// <summary>
/// Decides whether a reader can join a capture with its own tables, masks and topics. Pure.
/// Invariant: the readers that the capture has, and its topics, get the same rows as before.
/// </summary>
/// <param name="capture">The stored properties.</param>
internal sealed class CaptureSharing(CaptureRecord record, IReadOnlyDictionary<string, string> capture)
{
    /// <summary>The policies that only spare the source or complete its log, so that any reader may add them.</summary>
    private static readonly string[] Additive =
    [
        MigrationProperties.EventTrigger, SourceProperties.SetsIdentities, JournalProperties.CopyRate.Name,
        JournalProperties.MaxSourceConnections.Name, JournalProperties.MaxSnapshotAgeMs.Name,
    ];

    private bool HasTopics => JournalProperties.HasTopics(capture);

    public static bool IsAdditive(string property) => Additive.Contains(property);

    /// <summary>Why the reader cannot join, as a clause about the capture; null if it can.</summary>
    public string? ObstacleFor(string name, ReaderRecord reader) => OfPatches()
        ?? OfPolicies(reader) ?? OfKeptCapture(reader.Definition) ?? OfTopics(name, reader.Definition)
        ?? OfMasks(name, reader);

    /// <summary>The record with the reader, and with the policies and topics that it adds.</summary>
    public CaptureRecord With(string name, ReaderRecord reader)
    {
        var added = PoliciesOf(reader.Definition).Where(it => it.Value is { Length: > 0 } && IsAdditive(it.Key))
            .ToDictionary().Given();
        var joined = record.With(name, reader).Setting(record.Name, added);
        var addsTopics = reader.Definition.Topics is null && !HasTopics;
        return addsTopics ? joined.Setting(record.Name, TopicOptions.PropertiesOf(reader.Definition)) : joined;
    }

    /// <summary>The capture's policies that a reader gets without having given them, as options.</summary>
    public IEnumerable<string> InheritedBy(PipelineDefinition reader) =>
        from option in PipelineOption.Policies
        let property = option.Declared.CaptureProperty ?? ""
        where !TopicOptions.IsOfForm(property) && option.ValueIn(reader) is null && capture.ContainsKey(property)
        select option.Name;

    /// <summary>Why the capture's topics cannot serve a reader that requests them; null if they can.</summary>
    public string? OfTopics(string name, PipelineDefinition reader)
    {
        if (reader.Topics is not null)
            return null;
        var others = record.Served.Where(it => it.Key != name).ToList();
        if (!HasTopics)
        {
            var prefix = capture[CaptureProperties.TopicPrefix];
            return others is [var other, ..] ? $"{Describe(other.Key)} would get its tables in the topics too"
                : record.Readers.GetValueOrDefault(prefix)?.Definition.Topics == TopicOptions.Own
                    ? $"stream {prefix} has the names that its topics would get" : null;
        }

        var wanted = TopicOptions.PropertiesOf(reader);
        if (wanted.Any(it => TopicOptions.IsOfForm(it.Key) && it.Value != capture.GetValueOrDefault(it.Key, "")))
            return "its topics have another format or number of partitions";
        return DerivedProperties.HaveSameLists(reader, ListsOf(record.Name)) ? null
            : "its topics have other tables or masks";
    }

    private static string Describe(string reader) =>
        CaptureRecord.IsOfSql(reader) ? "a source in SQL" : $"pipeline {reader}";

    private PipelineDefinition ListsOf(string reader) =>
        PipelineDefinition.Of(sink: new Dictionary<string, string>(), ReaderLists.PropertiesFor(capture, reader));

    private Dictionary<string, string?> PoliciesOf(PipelineDefinition reader) =>
        SourceProperties.OfCheckedPolicies(record.Source, reader)
            .Where(it => !TopicOptions.OfNoTopics.ContainsKey(it.Key)).ToDictionary();

    private string? OfPatches()
    {
        string[] shaping = ["transforms", "key.converter", "value.converter", "field.name.adjustment", "topic.naming"];
        var patched = capture.Keys.FirstOrDefault(
            key => shaping.Any(start => key.StartsWith(start, StringComparison.Ordinal)));

        // The union of the readers' lists need not have the form of one list.
        var lists = record.Readers.Keys.DefaultIfEmpty(record.Name)
            .Select(it => ReaderLists.PropertiesFor(capture, it));
        var hasOwnExpressions = lists.Any(it => SourceProperties.TablesIn(it) is null)
            || record.ColumnExpressions.Values.Any(list => list.Length > 0);
        return patched is not null ? $"it has the property {patched}"
            : hasOwnExpressions ? "its tables or columns were set by hand" : null;
    }

    /// <summary>A target must not inherit a consent, such as that to copy again after a gap.</summary>
    private string? OfPolicies(ReaderRecord reader)
    {
        var hasTarget = reader.Target is not (null or StreamScheme);
        foreach (var (property, given) in PoliciesOf(reader.Definition))
        {
            var present = capture.GetValueOrDefault(property, "");
            var wanted = given ?? (hasTarget && !IsAdditive(property) ? "" : present);
            if (wanted == present || (IsAdditive(property) && present.Length == 0))
                continue;
            var option = PipelineOption.All.FirstOrDefault(it => it.Declared.CaptureProperty == property);
            return $"it has another value of {option?.Name ?? "--time-digits"}";
        }
        return null;
    }

    /// <summary>No record says what the consumers of a capture without readers need, so nothing of it changes.
    /// </summary>
    private string? OfKeptCapture(PipelineDefinition reader)
    {
        var isUnchanged = DerivedProperties.HaveSameLists(reader, ListsOf(record.Name))
            && HasTopics == (reader.Topics is null);
        return record.Readers.IsEmpty && !isUnchanged ? "it was kept for other consumers" : null;
    }

    private string? OfMasks(string name, ReaderRecord reader)
    {
        if (record.Source.HasDefinitions && MigrationProperties.AreProvided(capture))
            return null;
        var after = capture.With(With(name, reader).PropertiesOf(record.Name));
        var hidden = ReaderLists.ReadersIn(after).SelectMany(it => ReaderLists.HiddenOnlyBy(after, it)).Distinct();
        return NameList.Of(hidden) is { Length: > 0 } columns
            ? $"it follows no migrations, so its readers cannot differ in {columns}" : null;
    }
}
