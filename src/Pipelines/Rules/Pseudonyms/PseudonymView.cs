using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>A view whose rows and definitions have passed the rules.</summary>
/// <param name="clear">The full names of the tables that are known to need no rule. Only those have raw rows.</param>
internal sealed class PseudonymView(
    ISourceSnapshot source, PseudonymRules rules, PseudonymKey key, HashSet<string> clear)
    : DelegatingView(source)
{
    public override bool CanCopy(ViewTable table) => clear.Contains(table.Names.FullName) && base.CanCopy(table);

    public override IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        clear.Contains(table.Names.FullName) ? base.CopyAsync(table, columns, condition, cancellation)
            : throw new InvalidOperationException($"the raw rows of {table.Names.FullName} have clear values");

    public override async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        [.. (await base.DescribeAsync(tables, cancellation)).Select(table => rules.Apply(table))];

    public override async IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var events = new PseudonymEvents(rules, key);
        await foreach (var rows in base.ReadAsync(table, condition, cancellation))
            yield return rows.Select(row => events.Apply(row)).ToList();
    }
}
