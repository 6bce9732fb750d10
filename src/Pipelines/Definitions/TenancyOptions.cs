using Millrace.Connect;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Definitions;

/// <summary>Checks the options of a <see cref="Tenancy"/>. A wrong one is a ConnectorException. Pure.</summary>
internal static class TenancyOptions
{
    public static Tenancy Of(PipelineOptions options) =>
        new(options.SourceName, options.TablePrefix, options.TargetSchema);

    public static void Check(PipelineOptions options)
    {
        string?[] policies = [options.OnDropTable, options.OnDropColumn, options.OnDropPartition];
        var hasPolicy = options.KeepDropped == true || policies.Any(it => it is not (null or DropPolicies.Default));
        if (options.SourceName is not null && hasPolicy)
            throw new ConnectorException("--keep-dropped and the policies for drops have no effect with --source-name",
                "remove them. To keep what the source removes, give the table a --mode");
        if (options is { SourceName: not null, RowIds: true })
            throw new ConnectorException("--row-ids has no effect with --source-name: a shared table needs a key",
                "remove --row-ids, and copy the tables without a key in a pipeline of their own");
    }

    /// <summary>
    /// For a pair that has what <see cref="RuleNeeds"/> lists for the options. Untranslated definitions would share
    /// types, functions and views, so one source's migration could change another's rows.
    /// </summary>
    public static void Check(PipelineOptions options, TargetProperties pair)
    {
        if (pair.Source.CarriesCodeTo(pair.Target) && Of(options) != Tenancy.None && options.SourceName is null)
            throw new ConnectorException(
                "--table-prefix and --target-schema need --source-name in a target that gets the source's own SQL",
                "add --source-name, with which the tables use no types or functions of their source");
    }
}
