using Millrace.Connect.Cdc;
using Millrace.Connect.Journal;
using Millrace.Pipelines;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Pipelines.Targets;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class VersionTests
{
    private readonly RuledTable _table = new("t", hasKey: true, "id integer!", "n integer", "body text");
    private readonly List<TypedChange> _changes = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task AHistoryHasEachVersionOnceWhateverItsSessions(int changesPerSession)
    {
        await using var target = new MemoryTable(_table.Names.Topic);
        await ChangeAsync();

        foreach (var session in _changes.Chunk(changesPerSession))
            await WriteAsync(target, TableRule.History, session);
        var replayed = await WriteAsync(target, TableRule.History, _changes);

        string[] expected =
        [
            "1970-01-01T00:00:01Z 1970-01-01T00:00:02Z 1 large false false",
            "1970-01-01T00:00:02Z 1970-01-01T00:00:03Z 2 large false false",
            "1970-01-01T00:00:03Z 1970-01-01T00:00:04Z 2 large true false",
            "1970-01-01T00:00:04Z 2200-01-01T00:00:00Z 3 null false true",
        ];
        Assert.Equal(expected, target.Lines("_valid_from", "_valid_to", "n", "body", "_deleted", "_current"));
        Assert.Equal(2 * _changes.Count, replayed);
    }

    [Theory]
    [InlineData(TableRule.SoftDelete, "1 2 large true")]
    [InlineData(TableRule.SharedMirror, null)]
    public async Task ADeleteKeepsTheLastValuesUnlessTheTableIsAMirror(string mode, string? expected)
    {
        await using var target = new MemoryTable(_table.Names.Topic);
        await ChangeAsync();

        await WriteAsync(target, mode, _changes[..3]);

        Assert.Equal(expected, target.Lines("id", "n", "body", "_deleted").SingleOrDefault());
    }

    /// <summary>Makes four changes of one row, which commit a second apart.</summary>
    private async Task ChangeAsync()
    {
        RowChange[] changes =
        [
            _table.Source.Insert("1", "1", "large"), _table.Source.Update("1", "n", "2", omitted: "body"),
            _table.Source.Delete("1"), _table.Source.Insert("1", "3"),
        ];
        foreach (var change in changes)
        {
            var typed = new TypedChanges().Read(Assert.Single(await _table.EntriesOfAsync(change)));
            _changes.Add(typed with { CommitMicros = typed.Offset * TimeSpan.MicrosecondsPerSecond });
        }
    }

    /// <summary>Writes in a new session, and returns the number of events.</summary>
    private async Task<int> WriteAsync(MemoryTable target, string mode, IEnumerable<TypedChange> changes)
    {
        Assert.True(
            ModeLimits.TryGetColumns(mode, _table.Source.Described, out var columns, out var obstacle), obstacle);
        var versions = new TableVersions(
            new ModeLayout(mode, _table.Names, _table.Names.Topic, columns), pads: true, "test");
        var events = new List<ChangeEntry>();
        Assert.True(await versions.ApplyAsync(
            [.. changes.Select(it => versions.Reader.Read(it)!)], [], target, events, Token));
        await target.WriteAsync(events, Token);
        return events.Count;
    }
}
