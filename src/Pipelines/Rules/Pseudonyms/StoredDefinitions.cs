using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// A target stores the pipeline's state, which has definitions of the source. This takes the constants of hidden
/// columns out of those. Owned by one task.
/// </summary>
internal sealed class StoredDefinitions(PseudonymRules rules, SourceScheme source)
{
    /// <param name="known">See <see cref="PseudonymGuard.Known"/>, which is stored too.</param>
    public string Apply(string json, List<TableDefinition> known)
    {
        var state = TargetState.Parse(json);
        var earlier = known.Where(table => table.Id is not null).ToLookup(table => table.Id);
        return StoredJson.Write(state with
        {
            Pseudonyms = state.Pseudonyms is { } written ? written with { Tables = known } : null,
            Missed = state.Missed.ConvertAll(migration => rules.WithoutHiddenSql(migration) with
            {
                Before = migration.Before is null ? null : Blank(migration.Before),
                After = migration.After is null ? null : BlankAfter(migration.After, migration.Before),
            }),
            SourceState = state.SourceState is { } packed
                ? StoredJson.Pack(source.WithDefinitions(StoredJson.Unpack(packed), Blank)) : null,
        });

        TableDefinition Blank(TableDefinition table) => BlankAfter(table, before: null);

        TableDefinition BlankAfter(TableDefinition table, TableDefinition? before) => WithoutConstants(
            table, [.. earlier[table.Id].Append(before ?? table).Append(table).SelectMany(HiddenIdsOf)]);
    }

    private static TableDefinition WithoutConstants(TableDefinition table, HashSet<int> hidden) => table with
    {
        Columns = [.. table.Columns.Select(it => !hidden.Contains(it.Id) ? it
            : it with { Default = null, Fill = null, FillJson = null, Clause = BareColumns.Of(it).Clause })],
        Parts = table.Parts?.Select(it => it.UsesAny(hidden) && !it.IsPlain ? it with { Sql = "" } : it).ToList(),
    };

    private IEnumerable<int> HiddenIdsOf(TableDefinition table) =>
        table.Columns.Where(column => rules.Hides(table.FullName, column.Name)).Select(column => column.Id);
}
