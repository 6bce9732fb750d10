using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Jdbc.Cutover;

/// <summary>Names the target's tables that get no rows. One of the <see cref="CaseConflicts"/> needs consent.</summary>
internal sealed class UnwrittenTables(Database database, CutoverContext context) : ICutoverStep
{
    private const string Fix = "If the application reads it, delete the pipeline, drop what it has created, and "
        + "replicate again with --lower-case-names or --rename";

    public async Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation)
    {
        var (tables, dialect) = (await WantedAsync(cancellation), database.Dialect);
        var twins = await CaseConflicts.ReadAsync(database, tables.Select(table => table.Name), cancellation);
        return
        [
            .. tables.SelectMany(twins.TablesLike, (table, twin) => new Difference(
                "twin table", $"{twin}", $"it got no rows, which are in {dialect.Quote(table.Name)}. {Fix}")),
            .. tables.SelectMany(twins.ColumnsLike, (table, twin) => new Difference("twin column",
                $"{table.Name}.{twin.Own}", $"the pipeline writes {dialect.Quote(twin.Copied)} in its place. {Fix}")),
        ];
    }

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        var names = (await WantedAsync(cancellation)).Select(table => table.Name);
        var others = (await CaseConflicts.ReadAsync(database, names, cancellation)).Others
            .Where(name => !ObjectReader.IsOwn(name.Name) && !ObjectReader.IsOwn(name.Schema));
        if (NameList.Of(others.Select(name => $"{name}").Order(StringComparer.Ordinal)) is { Length: > 0 } list)
            context.Report($"note: these tables of the target got no rows from the pipeline: {list}");
    }

    private async Task<List<WantedTable>> WantedAsync(CancellationToken cancellation) =>
        (await WantedTables.OfAsync(database, context.Tables, new Tables(database, _ => { }).NameOf, cancellation)).All;
}
