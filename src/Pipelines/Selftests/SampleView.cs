using System.Runtime.CompilerServices;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Selftests;

/// <summary>One sample table, as a copy reads it.</summary>
internal sealed class SampleView(SampleTable sample, LogPosition position) : ISourceSnapshot, ICopyProgress
{
    private const int BatchRows = 50;

    public LogPosition Position => position;

    public IReadOnlyList<ViewTable> Tables => [sample.Described.Table];

    public bool RunsQueries => false;

    public Task<bool> AgreesAsync(string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation) =>
        Task.FromResult(true);

    public Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<DescribedTable>>([.. tables.Select(_ => sample.Described)]);

    public Task<IReadOnlyList<string?>> SplitAsync(ViewTable table, int ranges, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<string?>>([null]);

    public async IAsyncEnumerable<IReadOnlyList<ChangeEntry>> ReadAsync(
        ViewTable table, string? condition, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var rows in sample.Rows.Chunk(BatchRows))
            yield return await sample.EventsOfAsync(rows, cancellation);
    }

    public Task<List<string?[]>> QueryAsync(string settings, string sql, CancellationToken cancellation) =>
        throw new NotSupportedException("this source runs no queries");

    public Task<LogPosition> EndAsync(CancellationToken cancellation) => Task.FromResult(position);

    public void Advance(string table, long rows)
    {
        // A selftest shows only whole steps.
    }

    public void Index(string table) => Advance(table, 0);

    public ValueTask DisposeAsync() => default;
}
