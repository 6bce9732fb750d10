using System.Runtime.CompilerServices;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>A view whose reads keep to a copy's rate.</summary>
internal sealed class PacedView(ISourceSnapshot whole, CopyPace pace) : DelegatingView(whole)
{
    public override IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, CancellationToken cancellation) =>
        PacedAsync(base.ReadAsync(table, condition, cancellation), events => events.Count, cancellation);

    public override IAsyncEnumerable<ReadOnlyMemory<byte>> CopyAsync(
        ViewTable table, IReadOnlyList<string> columns, string? condition, CancellationToken cancellation) =>
        PacedAsync(
            base.CopyAsync(table, columns, condition, cancellation), it => it.Span.Count((byte)'\n'), cancellation);

    private async IAsyncEnumerable<T> PacedAsync<T>(
        IAsyncEnumerable<T> batches, Func<T, int> rowsOf, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var batch in batches.WithCancellation(cancellation))
        {
            await pace.PassAsync(rowsOf(batch), cancellation);
            yield return batch;
        }
    }
}
