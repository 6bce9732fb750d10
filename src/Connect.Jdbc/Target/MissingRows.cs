using System.Globalization;
using Millrace.Connect.Jdbc.Folding;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Counts and reports the updates and deletes whose rows the target lacked. Owned by one session.</summary>
internal sealed class MissingRows(Database database, TargetContext context)
{
    private const int KeysAtOnce = 500;
    private const long ReportIntervalMs = 1000;

    private readonly DateTimeOffset _since = DateTimeOffset.UtcNow;
    private readonly Dictionary<string, long> _counts = [];
    private readonly HashSet<string> _unreported = [];
    private long _reportedAt;

    /// <summary>Asks the target how many of the deletes and updates would find no row.</summary>
    public async Task FindAsync(FoldedChanges table, CancellationToken cancellation)
    {
        var (dialect, layout) = (database.Dialect, table.Table.Key);
        var keys = table.Net.Deletes.Concat(table.Net.Updates.Select(row => row.Change));
        table.Missing = 0;
        foreach (var some in keys.Chunk(KeysAtOnce))
        {
            var condition = string.Join(" OR ", some.Select(change => dialect.HasKey(table.Table.KeyOf(change))));
            var found = await database.ReadValuesAsync(
                $"SELECT COUNT(*) FROM {dialect.RowsOf(layout.Table)} WHERE {condition}", cancellation);
            table.Missing += some.Length - long.Parse(found[0][0]!, CultureInfo.InvariantCulture);
        }
    }

    public void Count(IEnumerable<FoldedChanges> tables)
    {
        foreach (var table in tables.Where(table => table.Missing > 0))
        {
            _counts[table.Source.FullName] = _counts.GetValueOrDefault(table.Source.FullName) + table.Missing;
            _unreported.Add(table.Source.FullName);
        }
    }

    /// <summary>Called after each commit. Each report is logged, so they are at least a second apart.</summary>
    public void Report()
    {
        if (_unreported.Count == 0 || Environment.TickCount64 - _reportedAt < ReportIntervalMs)
            return;
        foreach (var table in _unreported)
        {
            Withdraw(table);
            context.Found(Finding.Wrong(TableCheck.RowsMissing, table,
                $"{_counts[table]} of the updates and deletes of {table} since {_since:u} found no row in the target, "
                + "which may lack further rows. The updated rows were inserted",
                "run " + Remedy.Resync(database.Settings.Connector, table)
                + ", and keep others from changing the target's rows"));
        }
        _unreported.Clear();
        _reportedAt = Environment.TickCount64;
    }

    /// <summary>Called when a copy has given a table all of its rows.</summary>
    public void Forget(string table)
    {
        _counts.Remove(table);
        _unreported.Remove(table);
        Withdraw(table);
    }

    private void Withdraw(string table) =>
        context.Withdraw(finding => finding.Name == TableCheck.RowsMissing && finding.Table == table);
}
