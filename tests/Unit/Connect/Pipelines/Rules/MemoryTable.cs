using System.Text.Json.Nodes;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines.Rules;

/// <summary>One table of a target. It reads the events' JSON itself, and so shares no code with the rules.</summary>
internal sealed class MemoryTable(string topic) : IRuleOutput, IStoredRows, IRowScanner, ITargetNotes
{
    private readonly Dictionary<string, string> _notes = [];

    /// <summary>By the JSON of their keys.</summary>
    public Dictionary<string, JsonObject> Rows { get; } = [];

    /// <summary>How many searches it has answered.</summary>
    public int Searches { get; private set; }

    /// <summary>Some columns of all rows, in a fixed order.</summary>
    public List<string> Lines(params string[] columns) =>
        [.. Rows.Values.Select(row => string.Join(' ', columns.Select(it => $"{row[it] ?? "null"}"))).Order()];

    public Task WriteAsync(IReadOnlyList<ChangeEntry> changes, CancellationToken cancellation)
    {
        foreach (var change in changes.Where(it => it.Topic == topic))
        {
            if (RuledTable.KeyOf(change)?.ToJsonString() is not { } key)
                continue;
            if (RuledTable.ValueOf(change)?["after"] is not JsonObject after)
            {
                Rows.Remove(key);
                continue;
            }
            var unchanged = RuledTable.HeaderOf(change, ChangeReader.UnchangedHeader) ?? "[]";
            foreach (var name in JsonNode.Parse(unchanged)!.AsArray())
                after[$"{name}"] = Rows[key][$"{name}"]?.DeepClone();
            Rows[key] = after;
        }
        return Task.CompletedTask;
    }

    public IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> FindAsync(
        IEnumerable<SinkRecord> lookups, CancellationToken cancellation)
    {
        Searches++;
        return lookups.SelectMany(Matching).ToList().ToAsyncEnumerable();
    }

    public Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>>(
            [.. records.Select(record => Matching(record).SingleOrDefault())]);

    public string TopicOf(JournalTable table) => table.Topic;

    public CopyReason? CopyReasonAfter(Migration migration) => null;

    public Task<bool> HasColumnAsync(SinkRecord probe, string field, CancellationToken cancellation) =>
        throw new NotSupportedException();

    public IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> ScanAsync(
        SinkRecord probe, string flag, bool value, CancellationToken cancellation) => throw new NotSupportedException();

    public ValueTask DisposeAsync() => default;

    Task<string?> ITargetNotes.ReadAsync(string name, CancellationToken cancellation) =>
        Task.FromResult(_notes.GetValueOrDefault(name));

    Task ITargetNotes.WriteAsync(string name, string text, CancellationToken cancellation)
    {
        _notes[name] = text;
        return Task.CompletedTask;
    }

    private IEnumerable<IReadOnlyDictionary<string, StoredValue>> Matching(SinkRecord lookup)
    {
        var wanted = JsonNode.Parse($"{lookup.Key}")!.AsObject();
        return Rows.Values.Where(row => wanted.All(it => JsonNode.DeepEquals(row[it.Key], it.Value))).Select(row =>
            row.ToDictionary(it => it.Key, it => StoredValue.Of(Value.OfJson(it.Value?.ToJsonString() ?? "null"))));
    }
}
