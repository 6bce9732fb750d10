using System.Text.Json.Nodes;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>
/// A rule that rewrites the changes for a target without transactions. What it knows of each table is a member of the
/// checkpoint's state, and so commits with the copy or migration that has set it. Owned by one session.
/// </summary>
/// <param name="member">The name of that member. It is absent while the rule concerns no table.</param>
internal abstract class RewritingTarget<T>(ITarget target, StoreSession session, string member) : ITarget
{
    private string? _state;
    private int _storedTables;

    public bool MayBeOwn => target.MayBeOwn;

    public bool AwaitsCopy => target.AwaitsCopy;

    public TargetAbilities Abilities => target.Abilities;

    public JournalPosition? Durable => target.Durable;

    protected ITarget Inner => target;

    protected StoreSession Session => session;

    /// <summary>By the tables' full names.</summary>
    protected Dictionary<string, T> Tables { get; private set; } = [];

    protected EffectLog Effects { get; } = new(session.Context.Notes, $"effects_of_{member}");

    public async Task<Checkpoint?> ClaimAsync(CancellationToken cancellation)
    {
        if (await target.ClaimAsync(cancellation) is not { } stored)
            return null;
        var state = StoredJson.Read<JsonObject>(stored.State);
        if ((string?)state[member] is not { } packed)
            return stored;
        Tables = StoredJson.ReadPacked<Dictionary<string, T>>(packed);
        state.Remove(member);
        await Effects.ReadAsync(cancellation);
        _storedTables = Tables.Count;
        _state = state.ToJsonString();
        return stored with { State = _state };
    }

    public async Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation) =>
        await target.WriteAsync(await RewriteAsync(changes, cancellation), cancellation);

    public async Task CommitAsync(
        IReadOnlyList<ChangeEntry> changes, JournalPosition position, string? state, CancellationToken cancellation)
    {
        var events = await RewriteAsync(changes, cancellation);
        await target.CommitAsync(events, position, WithTables(state), cancellation);
        await Effects.CommitAsync(position, target.Durable, cancellation);
    }

    public abstract CopyReason? CopyReasonAfter(Migration migration);

    public abstract Task<ITableCopy> BeginCopyAsync(CopyOrder order, CancellationToken cancellation);

    public virtual Task<IReadOnlyList<IReadOnlyList<string>>> LinkedAsync(
        IReadOnlyList<JournalTable> tables, IReadOnlyList<TableRule> former, CancellationToken cancellation) =>
        target.LinkedAsync(tables, former, cancellation);

    public virtual Task<IReadOnlyList<string>> LostAsync(
        IReadOnlyList<JournalTable> tables, CancellationToken cancellation) => target.LostAsync(tables, cancellation);

    public virtual Task<List<string>> RecastAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation) =>
        target.RecastAsync(tables, cancellation);

    public virtual CopyReason? CopyReasonOf(string table) => target.CopyReasonOf(table);

    public bool IsHalfAltered(string table) => target.IsHalfAltered(table);

    public Task<string?> ActivityAsync(CancellationToken cancellation) => target.ActivityAsync(cancellation);

    public async ValueTask DisposeAsync()
    {
        await using (target)
            await session.CloseAsync();
    }

    /// <summary>Returns the events that are still to be written. It may have written earlier ones.</summary>
    protected abstract Task<IReadOnlyList<ChangeEntry>> RewriteAsync(
        IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation);

    private string? WithTables(string? given)
    {
        // A rule that is turned off forgets its tables, although the pipeline's own state stays the same.
        _state = given ?? _state;
        given = Tables.Count < _storedTables ? _state : given;
        _storedTables = Tables.Count;
        if (given is null || Tables.Count == 0)
            return given;
        var state = StoredJson.Read<JsonObject>(given);
        state[member] = StoredJson.WritePacked(Tables);
        return state.ToJsonString();
    }
}
