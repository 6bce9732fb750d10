using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Cdc.Readers;

/// <summary>
/// Compares the columns that a reader wants with those that other lists give it. A state is the capture's at some
/// position, and has the tables' definitions there. Immutable.
/// </summary>
internal sealed class ReaderColumns(SourceKind kind, ConnectorConfig config, ReaderSelection own)
{
    private const string Family = "column.";

    public HiddenColumns Hidden { get; } = new(config, kind.AliasesOf);

    /// <summary>The definitions of the reader's tables.</summary>
    public List<TableDefinition> TablesIn(string? state) =>
        state is null ? [] : [.. kind.DefinitionsIn(state).Where(own.Takes)];

    /// <summary>The tables whose rows the reader now gets otherwise than under its earlier lists.</summary>
    public List<string> ChangedSince(IReadOnlyDictionary<string, string> earlier, string? state)
    {
        var selection = new Selection(config, earlier);
        return [.. TablesIn(state).Where(IsChanged).Select(table => table.FullName)];

        bool IsChanged(TableDefinition table) => selection.Changes(
            new SourceTable(table.Schema, table.Name) { Originals = [.. kind.AliasesOf(table)] },
            table.Columns.Select(column => column.Name));
    }

    /// <summary>The tables of which the capture hides more than the reader does.</summary>
    public List<string> LackingIn(string? state)
    {
        var lists = (state is null ? null : CaptureState.ListsIn(state)) ?? [];
        var values = config.All.Where(it => !IsOfColumns(it)).Concat(lists.Where(IsOfColumns)).ToDictionary();
        var shared = new HiddenColumns(config.With(values), kind.AliasesOf);
        return
        [
            .. from table in TablesIn(state)
               where table.Columns.Any(it => Rank(shared.RuleOf(table, it.Name)) > Rank(Hidden.RuleOf(table, it.Name)))
               select table.FullName,
        ];

        static bool IsOfColumns(KeyValuePair<string, string> it) => it.Key.StartsWith(Family, StringComparison.Ordinal);

        static int Rank(ColumnRule? rule) => rule is null ? 0 : rule.Kind == ColumnRuleKind.Exclude ? 2 : 1;
    }
}
