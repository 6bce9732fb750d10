using Millrace.Connect.Runtime;
using Millrace.Pipelines.Explaining;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using Millrace.Streams.Sessions;

namespace Millrace.Web.Sources;

/// <summary>Predicts what a <see cref="TablesTarget"/> does about a migration, without its stored rows.</summary>
internal static class SqlForecast
{
    /// <summary>A row without a key is stored under all of its values, so these write each row again.</summary>
    private const Alterations OfKeylessRows =
        Alterations.AddColumn | Alterations.DropColumn | Alterations.DropGeneratedColumn;

    public static async Task<List<SqlTables>> SourcesAsync(
        IConnectors connectors, SqlEngine engine, CancellationToken cancellation)
    {
        var catalog = await engine.CatalogAsync(cancellation);
        var sources = new List<SqlTables>();
        foreach (var source in catalog.Entries.Values.Select(it => FedSource.In(catalog, it)).OfType<FedSource>())
        {
            var position = FedPosition.Of(engine.Sources.CheckpointOf(source.Entry));
            var follows = source.Capture.Problem is null && position?.IsCopying != true
                && connectors.States.Any(it => it.Name == source.Capture.Connector && it.State == "RUNNING");
            var tables = catalog.Entries.Values.Where(it => it.Input == source.Entry.Name)
                .Select(it => it.CapturedTable).OfType<string>()
                .Select(name => new PipelineTable(name, Topic: null)
                {
                    State = follows && position?.SetAside?.ContainsKey(name) != true
                        ? PipelineStatus.Following : PipelineTable.Waiting,
                });
            sources.Add(new SqlTables(source.Entry.Name, source.Pipeline, [.. tables], (_, it) => Of(it)));
        }
        return [.. sources.OrderBy(it => it.Name, StringComparer.Ordinal)];
    }

    public static Cost Of(Migration migration) => CheapestStep.ForSql(migration) switch
    {
        _ when migration.After is null => Cost.Alter with { Reason = "drops its stored rows" },
        { Reason: { } reason } => Cost.Copy(reason),
        _ when migration.Added.Any(column => column.Generated is not null) =>
            Cost.Unknown("the table is copied if its events have the generated column"),
        _ when migration.Table.Key.Count == 0 && migration.Changes.HasAny(OfKeylessRows) =>
            Cost.Unknown("the table has no key, so its size decides whether it is rewritten or copied"),
        _ when CheapestStep.ColumnsWithOtherJson(migration).Any() =>
            Cost.Unknown("the column's type in SQL decides whether the table is altered or copied"),
        _ when InheritedCollations.RedefinesText(migration) =>
            Cost.Unknown("the table is copied if the column has another collation than the table's default"),
        { Step: TargetStep.Nothing } => Cost.Nothing,
        { Step: TargetStep.Fill } => Cost.Fill,
        _ => Cost.Alter,
    };
}
