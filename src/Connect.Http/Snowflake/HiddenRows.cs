using System.Diagnostics;
using Millrace.Connect.Sinks;
using static Millrace.Connect.Http.Snowflake.SnowflakeSettings;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>
/// Reports row access policies. A policy hides rows from MERGE too, so that an update inserts a second row, and a
/// delete does nothing. Owned by one task.
/// </summary>
internal sealed class HiddenRows(SnowflakeSettings settings, SnowflakeApi api, SinkContext context)
{
    private const string Exempt = "let the table's row access policy show all rows to the pipeline's role";
    private static readonly TimeSpan ListInterval = TimeSpan.FromMinutes(10);
    private readonly Dictionary<string, (bool HasPolicy, long At)> _listed = [];

    /// <param name="inserted">The number of rows that the merge has inserted, as Snowflake returns it.</param>
    public async Task CheckAsync(StagedBatch merged, string? inserted, CancellationToken cancellation)
    {
        var table = merged.Table.Qualified;
        if (!_listed.TryGetValue(table, out var listed) || Stopwatch.GetElapsedTime(listed.At) > ListInterval)
            _listed[table] = listed = (await ReportPolicyAsync(table, cancellation), Stopwatch.GetTimestamp());

        // A repeated merge can also insert the row of an update, so the count alone proves nothing.
        var isAsExpected = long.TryParse(inserted, out var count) && count <= merged.Inserts;
        if ((isAsExpected && !listed.HasPolicy) || await api.RunAsync(merged.CountHidden(), cancellation) == "0")
            return;
        context.Found?.Invoke(Finding.Wrong("rows_hidden", table.Replace("\"", "", StringComparison.Ordinal),
            $"table {table} hides rows from the pipeline's role, so updates double them and deletes leave them",
            $"{Exempt}, and resync the table. Then accept this finding"));
    }

    /// <summary>Returns whether the table has a row access policy that the role may list.</summary>
    private async Task<bool> ReportPolicyAsync(string table, CancellationToken cancellation)
    {
        var sql = $"SELECT POLICY_NAME, POLICY_KIND FROM TABLE({Quote(settings.Database)}.INFORMATION_SCHEMA."
            + $"POLICY_REFERENCES(REF_ENTITY_NAME => {Literal(table)}, REF_ENTITY_DOMAIN => 'TABLE'))";
        try
        {
            var policies = await api.SqlAsync(sql, cancellation) ?? [];
            if (policies.Find(row => row is [_, "ROW_ACCESS_POLICY"]) is not { } policy)
                return false;
            var problem = $"table {table} has the row access policy {policy[0]}. A merge cannot change hidden rows";
            context.Found?.Invoke(new Finding("row_access_policy", problem, Exempt) { Severity = Severity.Hint });
            return true;
        }
        catch (ConnectorException)
        {
            // No count shows a missed delete: a repeated merge also deletes nothing. All tables share one finding.
            var problem = $"the role may not list row access policies in schema {settings.QualifiedSchema}, so a "
                + "delete that such a policy hides from a merge is not detected";
            context.Found?.Invoke(new Finding("row_policies_unseen", problem, $"if a table has one, {Exempt}")
            { Severity = Severity.Hint });
            return false;
        }
    }
}
