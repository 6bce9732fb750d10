using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>A copy's rows. A cancelled pipeline can dispose of them while the run still reads them.</summary>
internal sealed class StagedTable(CapturedTable definition, StagedRelation rows) : IStagedTable
{
    private readonly Lock _lock = new();
    private bool _isDisposed;

    public CapturedTable Definition => definition;

    public StagedRelation Rows => rows;

    public void Add(Datum[] row)
    {
        lock (_lock)
            rows.Put(row);
    }

    public void Use(Action<StagedRelation> read)
    {
        lock (_lock)
            read(_isDisposed ? throw new IOException("the copy of a table was cancelled") : rows);
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            rows.Dispose();
        }
    }
}
