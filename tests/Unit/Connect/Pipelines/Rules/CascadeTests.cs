using Millrace.Connect.Journal;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Targets;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class CascadeTests
{
    private readonly RuledTable _orders = new("orders", hasKey: true, "id integer!");
    private readonly RuledTable _lines = new("lines", hasKey: true, "id integer!", "parent integer", "note text");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("ON DELETE CASCADE", "3 2 c")]
    [InlineData("ON DELETE SET NULL", "1 null a,2 null b,3 2 c")]
    public async Task ADeleteReachesItsChildrenAlsoInItsOwnBatch(string action, string expected)
    {
        await using var target = new MemoryTable(_lines.Names.Topic);
        _orders.Source.Insert("1");
        List<ChangeEntry> entries =
        [
            .. await _lines.EntriesOfAsync(_lines.Source.Insert("1", "1", "a")),
            .. await _lines.EntriesOfAsync(_lines.Source.Insert("2", "1", "b")),
            .. await _lines.EntriesOfAsync(_lines.Source.Insert("3", "2", "c")),
            .. await _orders.EntriesOfAsync(_orders.Source.Delete("1")),
        ];

        await WriteAsync(target, action, entries);
        Assert.Equal(expected.Split(','), target.Lines("id", "parent", "note"));

        // A replay takes the stored decision, because the rows that it would search are gone.
        await WriteAsync(target, action, entries);
        Assert.Equal(expected.Split(','), target.Lines("id", "parent", "note"));
        Assert.Equal(1, target.Searches);
    }

    [Fact]
    public async Task AChangedKeyThatCascadesIsLeftToACopyOfTheChild()
    {
        await using var target = new MemoryTable(_lines.Names.Topic);
        _orders.Source.Insert("1");
        var entries = await _orders.EntriesOfAsync(_orders.Source.Update("1", "id", "2"));

        var refusal = await Assert.ThrowsAsync<TableRefusedException>(
            () => WriteAsync(target, "ON UPDATE CASCADE", entries));

        Assert.Equal(("public.lines", true), (refusal.Table, refusal.IsExpected));
    }

    private async Task WriteAsync(MemoryTable target, string action, List<ChangeEntry> entries)
    {
        var link = new CascadeLink(["parent"], new("public", "orders", ["id"], action));
        var child = new ChildTable(_lines.Names, $"{_lines.Source.Described.Row}", ["id"], [link]);
        var effects = new EffectLog(target, "effects");
        await effects.ReadAsync(Token);
        var rule = new CascadeChanges(target, target, effects, new() { [_lines.Names.FullName] = child });
        foreach (var entry in entries)
            await rule.AddAsync(entry, Token);
        await target.WriteAsync(await rule.TakeAsync(Token), Token);
    }
}
