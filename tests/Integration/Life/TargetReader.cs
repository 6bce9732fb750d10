using Millrace.Integration.Life.Databases;

namespace Millrace.Integration.Life;

/// <summary>
/// Keeps reading the target, where a table that disagrees with the ledger shows part of a transaction. The verdict
/// waits for the end of the step, because the status reports a table as set aside only after the fact.
/// </summary>
internal sealed class TargetReader : IAsyncDisposable
{
    private readonly Database? _target;
    private readonly Func<IEnumerable<Table>> _tables;
    private readonly Repeater _repeater;
    private readonly Dictionary<Table, Balance> _torn = [];
    private readonly HashSet<Table> _excused = [];

    /// <param name="target">Null if it has no transactions.</param>
    public TargetReader(Database? target, Func<IEnumerable<Table>> tables, int slowness)
    {
        _target = target;
        _tables = tables;
        _repeater = new Repeater(TimeSpan.FromMilliseconds(40 * slowness), ReadAsync);
    }

    /// <summary>How many snapshots were read.</summary>
    public int Reads { get; private set; }

    public void BeginStep() => _repeater.Start();

    /// <summary>Lets tables be incomplete during this step. The ledger stands for all tables.</summary>
    public void Excuse(params IEnumerable<Table> tables) => _excused.UnionWith(tables);

    public async Task EndStepAsync()
    {
        await _repeater.StopAsync();
        foreach (var (table, balance) in _torn)
            Assert.True(_excused.Overlaps([table, Table.Ledger]),
                $"A reader of the target saw part of a transaction in {table.Name}: {balance}.");
        _torn.Clear();
        _excused.Clear();
    }

    public ValueTask DisposeAsync() => _repeater.DisposeAsync();

    /// <summary>A read fails while the target is down or has yet to follow a migration.</summary>
    private async Task ReadAsync() => await Record.ExceptionAsync(async () =>
    {
        if (_target is null)
            return;
        var table = Random.Shared.Pick(_tables());
        var balance = await _target.BalanceAsync(table);
        Reads++;
        if (balance.Recorded != Table.UnknownSum && balance.Recorded != balance.Sum)
            _torn.TryAdd(table, balance);
    });
}
