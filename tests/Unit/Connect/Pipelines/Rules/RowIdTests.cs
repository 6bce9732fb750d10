using Millrace.Connect.Journal;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Keyless;
using Millrace.Pipelines.Targets;
using static Millrace.Unit.Connect.Pipelines.Rules.RuledTable;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class RowIdTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task EqualRowsStayApartAndAReplayChangesNothing(int seed)
    {
        var (random, source) = (new Random(seed), new List<string>());
        var table = new RuledTable("t", hasKey: false, "n integer");
        await using var target = new MemoryTable(table.Names.Topic);
        for (var batch = 0; batch < 20; batch++)
        {
            var entries = new List<ChangeEntry>();
            for (var step = 0; step < 5; step++)
            {
                var (n, other) = ($"{random.Next(3)}", $"{random.Next(3)}");
                var change = table.Source.Insert(n);
                if (random.Next(2) == 0 || !source.Remove(n))
                {
                    source.Add(n);
                }
                else if (random.Next(2) == 0)
                {
                    change = table.Source.Delete(n);
                }
                else
                {
                    change = table.Source.Update(n, "n", other);
                    source.Add(other);
                }
                entries.AddRange(await table.EntriesOfAsync(change));
            }

            // The second session finds the target ahead of its checkpoint.
            var written = await WriteAsync(table, target, entries);
            Assert.Equal(written, await WriteAsync(table, target, entries));
            Assert.Equal(source.Order(), target.Lines("n"));
        }
    }

    [Fact]
    public async Task InsertsReadNothingAndADeleteWithoutItsRowNeedsACopy()
    {
        var table = new RuledTable("t", hasKey: false, "n integer");
        await using var target = new MemoryTable(table.Names.Topic);

        await WriteAsync(table, target, await table.EntriesOfAsync(table.Source.Insert("1")));
        Assert.Equal(0, target.Searches);

        table.Source.Insert("2");
        var delete = await table.EntriesOfAsync(table.Source.Delete("2"));
        var refusal = await Assert.ThrowsAsync<TableRefusedException>(() => WriteAsync(table, target, delete));
        Assert.Equal(CopyReasons.MissingRow, refusal.CopyReason);
    }

    /// <summary>Writes in a new session, and returns the events.</summary>
    private static async Task<List<string>> WriteAsync(RuledTable table, MemoryTable target, List<ChangeEntry> entries)
    {
        var effects = new EffectLog(target, "effects");
        await effects.ReadAsync(Token);
        var (rule, events) = (new RowIdChanges(table.Names, target, effects), new List<ChangeEntry>());
        entries.ConvertAll(new TypedChanges().Read).ForEach(rule.Add);
        await rule.FlushAsync(events, Token);
        await target.WriteAsync(events, Token);
        return events.ConvertAll(TextOf);
    }
}
