using System.Collections.Immutable;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Captures;

/// <summary>What the checks of a change have found, and what only the connectors store.</summary>
internal sealed record CaptureFacts(Guid ChangeId)
{
    /// <summary>For each connector, the changes that no record derives, such as a login. Null removes a property.
    /// </summary>
    public ImmutableDictionary<string, IReadOnlyDictionary<string, string?>> Edits { get; init; } = [];

    /// <summary>The first states of the connectors that do not exist yet.</summary>
    public ImmutableDictionary<string, TargetState> Created { get; init; } = [];

    /// <summary>Whether the capture gets another database.</summary>
    public bool HasOtherSource { get; init; }

    /// <summary>The pipeline that gets another database; null for none.</summary>
    public string? MovedReader { get; init; }

    /// <summary>The facts with changes of a connector that exists.</summary>
    public CaptureFacts Editing(string connector, IReadOnlyDictionary<string, string?> changes) =>
        this with { Edits = Edits.Add(connector, changes) };

    /// <summary>The facts with a connector that does not exist yet.</summary>
    public CaptureFacts Creating(string connector, Dictionary<string, string> given, TargetState state) => this with
    {
        Edits = Edits.Add(connector, given.ToDictionary(it => it.Key, string? (it) => it.Value)),
        Created = Created.Add(connector, state),
    };
}

/// <summary>
/// Turns the difference between two records into steps. Pure. Invariants:
/// 1. The first step stores all of the change, so a crash leaves the old record or the new one.
/// 2. What must follow is stored with it as pending, and runs while the connectors that it concerns are stopped.
/// </summary>
internal static class CapturePlanner
{
    public static CaptureChange Plan(CaptureRecord before, CaptureRecord after, CaptureFacts facts)
    {
        // An owner without records stores them in this order. A new sink needs its capture, and a sink's policies
        // apply to the copies that a changed capture orders.
        var edits = after.Connectors().OrderBy(name => name != after.Name || !facts.Created.ContainsKey(name))
            .Select(name => EditOf(name, before, after, facts)).Where(edit => edit.Changes.Count > 0).ToList();
        List<CaptureStep> pending =
        [
            // The notes may be the old target's checkpoint, which must not be taken for the new one's.
            .. facts.MovedReader is { } reader ? new[] { new CaptureStep(StepKind.ForgetNotes, reader) } : [],
            // The old slot would retain its log for ever, and on the same server it has the new one's name.
            .. facts.HasOtherSource ? new[] { new CaptureStep(StepKind.ReleaseFormerSource, after.Name) } : [],
        ];
        if (pending.Count > 0)
            pending.Add(new(StepKind.Settle, after.Name));
        var record = new StoredCapture(before.Version + 1, facts.ChangeId, after.Pack()) { Pending = pending };
        return new CaptureChange(after.Name, record, edits,
        [
            new(StepKind.Store, after.Name),
            .. edits.Where(edit => edit.NewIn is null).Select(edit => new CaptureStep(StepKind.Stop, edit.Connector)),
            .. pending,
            .. edits.OrderBy(edit => edit.Connector != after.Name)
                .Select(edit => new CaptureStep(StepKind.Start, edit.Connector)),
        ]);
    }

    /// <summary>The derived properties that differ. An empty value stands for one that is removed.</summary>
    public static Dictionary<string, string> DifferenceOf(string connector, CaptureRecord before, CaptureRecord after)
    {
        var old = before.Connectors().Contains(connector) ? before.PropertiesOf(connector) : [];
        return after.PropertiesOf(connector).Where(it => it.Value != old.GetValueOrDefault(it.Key, "")).ToDictionary();
    }

    private static ConnectorEdit EditOf(string connector, CaptureRecord before, CaptureRecord after, CaptureFacts facts)
    {
        var changes = facts.Edits.GetValueOrDefault(connector)?.ToDictionary() ?? [];
        foreach (var (key, value) in DifferenceOf(connector, before, after))
            changes[key] = value.Length == 0 ? null : value;
        if (connector == after.Name && after is { Readers.IsEmpty: true, HasOwnLists: true })
            changes[JournalProperties.Readers.Name] = null;
        if (connector == after.Name && after.Repairs.Except(before.Repairs).ToList() is [_, ..] requests)
            changes[JournalProperties.Repairs.Name] = RepairRequest.Encode(requests);
        return new ConnectorEdit(connector, changes)
        {
            NewIn = facts.Created.TryGetValue(connector, out var state) ? state : null,
        };
    }
}
