using Millrace.Connect.Config;
using static Millrace.Web.Manifests.ManifestFormat;

namespace Millrace.Web.Manifests;

/// <summary>A field, or a setting in one, that differs. Null stands for a value that is not set.</summary>
internal sealed record ValueChange(Field Field, string Key, string? Before, string? After)
{
    /// <summary>A new setting's value is left out: it may be a password whose name is misspelt.</summary>
    public override string ToString() => $"{Secrets.ShownKey(Key)}: " + (Before, After) switch
    {
        (null, _) => "added",
        (_, null) => "removed",
        _ => $"{Secrets.Shown(Key, Before)} -> {Secrets.Shown(Key, After)}",
    };
}

/// <param name="Subject">As the file has it; for a deletion, as the server does.</param>
/// <param name="Present">Null for a creation.</param>
internal sealed record ObjectChange(
    StepAction Action, Declaration Subject, Declaration? Present, IReadOnlyList<ValueChange> Values)
{
    public string Name => Subject.Name;

    public bool Affects(Field field) => Values.Any(value => value.Field == field);

    public ManifestStep StepOf(Func<Task> run) => new(Action, Subject.Kind, Name) { Run = run };
}

/// <summary>
/// The difference between a file and a server, as a pure function. It cannot see through a masked secret, or know all
/// spellings of a URL or a statement, so the check of a change may still find that nothing is to do.
/// </summary>
internal static class ManifestDifference
{
    /// <summary>The changes in the order in which they can be made. Deletions come last, dependents first.</summary>
    /// <param name="present">Within a section, each comes after those that it uses.</param>
    public static List<ObjectChange> Between(IReadOnlyList<Declaration> present, Manifest file)
    {
        var byName = present.ToDictionary(it => (it.Kind, it.Name));
        var changes =
            from wanted in file.Declarations
            let known = byName.GetValueOrDefault((wanted.Kind, wanted.Name))
            let values = known is null ? [] : wanted.Section.Fields.SelectMany(it => Of(it, known, wanted)).ToList()
            where known is not { Owner: null } || values.Count > 0
            select known is null ? new ObjectChange(StepAction.Create, WithDefaults(wanted, file), Present: null, [])
                : new ObjectChange(StepAction.Change, wanted, known, values);
        var deletions =
            from known in present.ExceptBy(file.Declarations.Select(it => (it.Kind, it.Name)), it => (it.Kind, it.Name))
            where known.Owner is null && file.Sections.Contains(known.Section)
            select new ObjectChange(StepAction.Delete, known, known, []);
        return [.. changes.OrderBy(RankOf), .. deletions.OrderBy(RankOf).Reverse()];
    }

    /// <summary>An object that exists keeps its defaults, so only a new one gets the file's.</summary>
    private static Declaration WithDefaults(Declaration created, Manifest file)
    {
        if (file.Defaults is null || !created.Section.Fields.Contains(Defaults))
            return created;
        var values = created.Values.DeepClone().AsObject();
        values[Defaults.Name] ??= file.Defaults;
        return created with { Values = values };
    }

    /// <summary>A new pipeline or source may share a capture, which then can no longer be changed.</summary>
    private static int RankOf(ObjectChange change)
    {
        var section = change.Subject.Section;
        var changesCapture = change.Action == StepAction.Change && section.Fields.Contains(Source);
        return changesCapture ? -1 : Sections.TakeWhile(it => it != section).Count();
    }

    private static IEnumerable<ValueChange> Of(Field field, Declaration present, Declaration wanted)
    {
        if (field.Type == FieldType.Map)
            return OfMap(field, present, wanted.Map(field));
        var (before, after) = (TextOf(present), TextOf(wanted with { Defaults = present.Defaults }));
        var stays = after is null || (wanted.Values[field.Name] is null && present.Implied.Contains(field.Name));
        return stays || before == after ? [] : [new(field, field.Name, before, after)];

        string? TextOf(Declaration it) => field.Type != FieldType.List ? it.Text(field)
            : string.Join('\n', field == Cast ? it.List(field) : it.List(field).Order(StringComparer.Ordinal).ToList());
    }

    private static IEnumerable<ValueChange> OfMap(Field field, Declaration present, Dictionary<string, string> wanted)
    {
        var before = present.Map(field);
        var isByTable = field == Where || field == Rename || field == TableMode;
        var given = wanted.Select(it => isByTable ? new(FullName(it.Key), it.Value.Trim()) : it).ToList();
        var removed = before.Keys.Except(given.Select(it => it.Key)).Except(present.Kept).Except(present.Implied);
        return given.Select(it => new ValueChange(field, it.Key, before.GetValueOrDefault(it.Key), it.Value))
            .Where(it => it.Before != it.After)
            .Concat(removed.Select(key => new ValueChange(field, key, before[key], After: null)));

        string FullName(string table) => before.Keys.Except(wanted.Keys)
            .Where(full => $".{full}".EndsWith($".{table}", StringComparison.OrdinalIgnoreCase)).ToList() is [var only]
            && !before.ContainsKey(table) ? only : table;
    }
}
