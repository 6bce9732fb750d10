using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;

namespace Millrace.Pipelines.Definitions;

/// <summary>What can be said of the options that hide values without a look at a database. Pure.</summary>
internal static class PseudonymOptions
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    /// <exception cref="ConnectorException">A value is not possible. The message never has the key.</exception>
    public static void Check(PipelineOptions options)
    {
        PipelineOptions.CheckList("pseudonyms", options.Pseudonym);
        PipelineOptions.CheckList("allowed columns", options.AllowColumns);
        PipelineOptions.CheckList("locks", options.Lock);
        var byColumn = options.Pseudonym.Distinct().Select(PseudonymRule.Parse).GroupBy(rule => rule.Column, Names);
        if (byColumn.FirstOrDefault(same => same.Count() > 1) is { } twice)
            throw new ConnectorException($"--pseudonym names {twice.Key} twice", "give one rule for each column");
        if (options.AllowColumns.Concat(options.Lock).FirstOrDefault(name => !name.Contains('.')) is { } bare)
            throw new ConnectorException($"'{bare}' of --allow-columns or --lock names no table", "give TABLE.COLUMN");
        if (options.PseudonymKey is { } key
            && !ConfigReferences.In(key).Any(it => it.Text == key && it.Provider is "env" or "file"))
            throw new ConnectorException("--pseudonym-key takes a reference, so that the key itself is never stored",
                "give '${file:PATH}' or '${env:NAME}', which the server resolves");
    }

    public static bool AreSame(PipelineOptions one, PipelineOptions other) =>
        one.Pseudonym.ToHashSet().SetEquals(other.Pseudonym) && one.PseudonymKey == other.PseudonymKey
        && PipelineDefinition.AreSame(one.AllowColumns, other.AllowColumns)
        && PipelineDefinition.AreSame(one.Lock, other.Lock);

    /// <summary>Compares two values of <see cref="PipelineDefinition.HashedForms"/>.</summary>
    public static bool AreSame(IReadOnlyDictionary<string, string>? one, IReadOnlyDictionary<string, string>? other) =>
        one?.Count == other?.Count && (one is null || one.All(it => other?.GetValueOrDefault(it.Key) == it.Value));

    public static bool AreIn(PipelineOptions options) => options is not { Pseudonym: [], AllowColumns: [] };

    /// <summary>Compares two values of <see cref="PipelineDefinition.DecidedColumns"/>.</summary>
    public static bool AreSame(
        IReadOnlyDictionary<string, string[]>? one, IReadOnlyDictionary<string, string[]>? other) =>
        one?.Count == other?.Count
        && (one is null || one.All(it => other?.GetValueOrDefault(it.Key)?.SequenceEqual(it.Value) == true));

    /// <summary>A plan's lines about the values that a change hides no longer.</summary>
    public static IEnumerable<string> Publications(PipelineOptions before, PipelineOptions after)
    {
        var opened = before.Mask.Concat(before.ExcludeColumns)
            .Concat(before.Pseudonym.Select(PseudonymRule.ColumnOf).Except(ColumnsOf(after), Names))
            .Concat(before.AllowColumns is [] ? [] : after.AllowColumns.Except(before.AllowColumns, Names))
            .Except(after.Mask.Concat(after.ExcludeColumns), Names)
            .ToLookup(column => ColumnsOf(after).Contains(column, Names));
        foreach (var columns in opened)
            yield return $"this publishes the clear values of {NameList.Of(columns)}"
                + (columns.Key ? " in the journal and the topics" : ", also those of existing rows");
        if (before.AllowColumns is [_, ..] && after.AllowColumns is [])
            yield return "this publishes the clear values of all columns that were excluded";
        var replaced = before.Pseudonym.Except(after.Pseudonym).Select(PseudonymRule.ColumnOf);
        foreach (var column in replaced.Intersect(ColumnsOf(after), Names))
            yield return $"this publishes whatever only the former rule of {column} has hidden";
    }

    public static IEnumerable<string> ColumnsOf(PipelineOptions options) =>
        options.Pseudonym.Select(PseudonymRule.ColumnOf);
}
