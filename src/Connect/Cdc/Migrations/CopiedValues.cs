using System.Runtime.CompilerServices;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Migrations;

/// <summary>
/// Stops a capture before an update publishes the text of a hidden column in a column that a migration has added to
/// the same table. Numbers, times and short texts are not compared, because they are often equal by chance. Owned by
/// the stream.
/// </summary>
internal sealed class CopiedValues
{
    /// <summary>Every stored position has the columns.</summary>
    private const int MaxColumns = 32;

    /// <summary>Shorter texts, such as "unknown", are equal in two columns by chance.</summary>
    private const int MinBytes = 8;

    private readonly HiddenColumns _hidden;
    private readonly MaskCheck _masks;
    private readonly ConditionalWeakTable<TableSchema, List<(TableColumn Secret, TableColumn Open)>> _pairs = [];

    public CopiedValues(ConnectorConfig config)
    {
        _hidden = new HiddenColumns(config, _ => []);
        _masks = new MaskCheck(config, _hidden);
    }

    /// <summary>Returns the queue with the columns that a migration adds beside a hidden one.</summary>
    public SnapshotQueue WithColumnsOf(Migration migration, TableSchema table, SnapshotQueue queue)
    {
        if (!_masks.ChecksAll || !migration.Added.Any() || !TextsOf(table, areHidden: true).Any())
            return queue;
        _pairs.Clear();
        var added = migration.Added.Select(column => NameOf(table, column.Name));
        return queue with { NewColumns = [.. (queue.NewColumns ?? []).Union(added).TakeLast(MaxColumns)] };
    }

    /// <param name="added">The queue's <see cref="SnapshotQueue.NewColumns"/>.</param>
    /// <exception cref="ConnectorException">One of these has the text of a hidden column.</exception>
    public void Require(TableSchema table, Row row, IReadOnlyList<string> added)
    {
        if (!_pairs.TryGetValue(table, out var pairs))
            _pairs.Add(table, pairs = PairsOf(table, added));
        foreach (var (secret, open) in pairs)
        {
            if (row.Kind(secret.Index) == ValueKind.Text && row.Kind(open.Index) == ValueKind.Text
                && row.Text(secret.Index).Length >= MinBytes
                && row.Text(secret.Index).SequenceEqual(row.Text(open.Index)))
                _masks.RequireNotCopied(DefinitionOf(table), secret.Name, open.Name);
        }
    }

    private static string NameOf(TableSchema table, string column) => $"{table.Schema}.{table.Table}.{column}";

    private static TableDefinition DefinitionOf(TableSchema table) => new(table.Schema, table.Table, [], []);

    private List<(TableColumn Secret, TableColumn Open)> PairsOf(TableSchema table, IReadOnlyList<string> added) =>
    [
        .. TextsOf(table, areHidden: false).Where(column => added.Contains(NameOf(table, column.Name)))
            .SelectMany(_ => TextsOf(table, areHidden: true), (open, secret) => (secret, open)),
    ];

    private IEnumerable<TableColumn> TextsOf(TableSchema table, bool areHidden) => table.Row.Where(column =>
        ColumnRules.IsText(column.Type) && (_hidden.RuleOf(DefinitionOf(table), column.Name) is not null) == areHidden);
}
