using Millrace.Integration.Pairs.Rules;
using Millrace.Integration.Pairs.Shop;
using Row = System.Collections.Generic.Dictionary<string, string?>;

namespace Millrace.Integration.Pairs.Judging;

/// <summary>A row that the target must have.</summary>
/// <param name="Sample">The sample that first shows these values, or that the row is gone.</param>
internal sealed record ExpectedRow(Row Values, Sample Sample, bool IsDeleted = false);

/// <summary>Computes a table's rows in the target from the samples of the source.</summary>
internal static class ExpectedRows
{
    public static List<ExpectedRow> Of(TableRules rules) => rules.Mode switch
    {
        Mode.History => [.. VersionsByKey(rules).SelectMany(versions => versions.Select((version, index) => version with
        {
            Values = new Row(version.Values)
            {
                [FoundRows.Ordinal] = $"{index}",
                ["_deleted"] = $"{version.IsDeleted}",
                ["_current"] = $"{index == versions.Count - 1 && !version.IsDeleted}",
                ["_uncertain"] = $"{version.Sample.IsCopied || rules.HasCoarseTimes}",
            },
        }))],
        Mode.SoftDelete => [.. VersionsByKey(rules).Select(versions => Flagged(versions[^1]))],
        _ =>
        [
            .. from row in rules.Table.Rows.Where(rules.Filter)
               let expected = new ExpectedRow(ValuesOf(rules, row), rules.Table.Samples[^1])
               select rules.SourceName is null ? expected : Flagged(expected),
        ],
    };

    private static ExpectedRow Flagged(ExpectedRow row) =>
        row with { Values = new Row(row.Values) { ["_deleted"] = $"{row.IsDeleted}" } };

    private static Row ValuesOf(TableRules rules, SourceRow row) =>
        new(rules.Copied.ToDictionary(field => field.Name, field => rules.ValueOf(field, row)))
        {
            ["_source"] = rules.SourceName,
        };

    /// <summary>A key gets a version whenever its values change, and one with its last values when it leaves.</summary>
    private static IEnumerable<List<ExpectedRow>> VersionsByKey(TableRules rules)
    {
        var byKey = new Dictionary<string, List<ExpectedRow>>();
        foreach (var sample in rules.Table.Samples)
        {
            var present = sample.Rows.ToDictionary(
                row => string.Join('|', rules.Table.Key.Select(field => row[field])), row => ValuesOf(rules, row));
            foreach (var (key, versions) in byKey)
            {
                if (!present.ContainsKey(key) && !versions[^1].IsDeleted)
                    versions.Add(new ExpectedRow(versions[^1].Values, sample, IsDeleted: true));
            }
            foreach (var (key, values) in present)
            {
                var versions = byKey.GetValueOrDefault(key) ?? (byKey[key] = []);
                if (versions is not [.., { IsDeleted: false } last] || last.Values.Except(values).Any())
                    versions.Add(new ExpectedRow(values, sample));
            }
        }
        return byKey.Values;
    }
}
