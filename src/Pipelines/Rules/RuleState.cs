using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>
/// What the rules know of the tables. Each rule has a member of the checkpoint's state, which so commits with the copy
/// or the migration that has set it. A member is absent while its rule concerns no table. Owned by one session.
/// </summary>
internal sealed class RuleState(ITargetNotes notes)
{
    private readonly List<RuleMember> _members = [];

    /// <summary>The pipeline's own last state.</summary>
    private string? _own;

    /// <param name="name">Releases have stored it, so it never changes.</param>
    public RuleTables<T> Add<T>(string name)
    {
        var tables = new RuleTables<T>(name, new EffectLog(notes, $"effects_of_{name}"));
        _members.Add(tables);
        return tables;
    }

    /// <summary>Takes the members out of a stored state, and returns the rest.</summary>
    public async Task<string> LoadAsync(string stored, CancellationToken cancellation)
    {
        if (_members.Count == 0)
            return stored;
        var state = StoredJson.Read<JsonObject>(stored);
        foreach (var member in _members)
        {
            if (!state.Remove(member.Name, out var packed) || packed is null)
                continue;
            member.Unpack((string)packed!);
            await member.Effects.ReadAsync(cancellation);
        }
        return _own = state.ToJsonString();
    }

    /// <summary>The state to store with a commit; null to keep the stored one.</summary>
    /// <param name="given">The pipeline's own state, if that is new.</param>
    public string? Save(string? given)
    {
        _own = given ?? _own;
        if (_own is null || (given is null && !_members.Exists(it => it.HasChanged)))
            return null;
        JsonObject? state = null;
        foreach (var member in _members)
        {
            if (member.Pack() is { } packed)
                (state ??= StoredJson.Read<JsonObject>(_own))[member.Name] = packed;
        }
        return state?.ToJsonString() ?? _own;
    }

    /// <summary>Call it after each of the target's commits.</summary>
    public async Task CommitAsync(JournalPosition position, JournalPosition? durable, CancellationToken cancellation)
    {
        foreach (var member in _members)
            await member.Effects.CommitAsync(position, durable, cancellation);
    }
}

internal abstract class RuleMember(string name, EffectLog effects)
{
    public string Name => name;

    public EffectLog Effects => effects;

    public bool HasChanged { get; protected set; }

    public abstract void Unpack(string packed);

    /// <summary>Returns null if it has no table.</summary>
    public abstract string? Pack();
}

/// <summary>What one rule knows of its tables.</summary>
internal sealed class RuleTables<T>(string name, EffectLog effects) : RuleMember(name, effects)
{
    private Dictionary<string, T> _tables = [];

    /// <summary>By the tables' full names.</summary>
    public IReadOnlyDictionary<string, T> All => _tables;

    public void Set(string table, T value)
    {
        _tables[table] = value;
        HasChanged = true;
    }

    public void Remove(IEnumerable<string> tables)
    {
        foreach (var table in tables.ToList())
            HasChanged |= _tables.Remove(table);
    }

    public override void Unpack(string packed) => _tables = StoredJson.ReadPacked<Dictionary<string, T>>(packed);

    public override string? Pack()
    {
        HasChanged = false;
        return _tables.Count == 0 ? null : StoredJson.WritePacked(_tables);
    }
}
