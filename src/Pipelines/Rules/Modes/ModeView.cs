using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>
/// A view as the target's own copy gets it. A table with a mode has its first versions, or no rows if the target has
/// versions already.
/// </summary>
/// <param name="atMicros">When the first versions begin.</param>
internal sealed class ModeView(
    ISourceSnapshot source, ModeTables tables, IReadOnlyDictionary<string, CopiedTable> copied, long atMicros)
    : DelegatingView(source)
{
    /// <summary>A checksum would name columns that the source lacks.</summary>
    public override bool RunsQueries => copied.Count == 0 && base.RunsQueries;

    public override bool CanCopy(ViewTable table) => !copied.ContainsKey(table.Names.FullName) && base.CanCopy(table);

    public DescribedTable Describe(DescribedTable table)
    {
        var names = table.Table.Names;
        var layout = copied.GetValueOrDefault(names.FullName)?.Layout ?? tables.Find(names)?.Layout;
        return layout?.Describe(table) ?? table;
    }

    public override async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        [.. (await base.DescribeAsync(tables, cancellation)).Select(Describe)];

    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        copied.GetValueOrDefault(table.Names.FullName) switch
        {
            { HasRows: true } => AsyncEnumerable.Empty<IReadOnlyList<ChangeEntry>>(),
            { } it => FirstVersionsAsync(it.Layout, base.ReadAsync(table, condition, cancellation), cancellation),
            null => base.ReadAsync(table, condition, cancellation),
        };

    private async IAsyncEnumerable<IReadOnlyList<ChangeEntry>> FirstVersionsAsync(ModeLayout layout,
        IAsyncEnumerable<IReadOnlyList<ChangeEntry>> read, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var reader = new VersionReader(layout);
        var buffer = new JsonOutput();
        await foreach (var rows in read.WithCancellation(cancellation))
        {
            var versions = rows.Select(row => reader.ReadCopied(row, atMicros));
            yield return versions.Select(version => layout.Table.UpsertOf(layout.RowOf(version), buffer)).ToList();
        }
    }
}
