using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Protocol.Records;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.State;

namespace Millrace.Streams.Moments;

/// <summary>
/// A copy of a source's store that follows its changelog, commit by commit. Compaction can remove a record that the
/// copy has not read, if a later one replaces it. The commit records reveal such a gap, and the copy then publishes
/// nothing until it has passed the end that the changelog had after the gap was read.
/// </summary>
internal sealed class FollowingStore(CatalogEntry source, string directory, StateLimits limits, TimeProvider time)
    : MomentStore(source, directory, limits, time), IRecordVisitor
{
    private const long Unknown = long.MaxValue;

    /// <summary>The offset from which commits are whole again; null while they are.</summary>
    private long? _wholeFrom = Unknown;
    private long _records;

    /// <summary>Runs until it is cancelled or fails. A copy that has failed is replaced by a new one.</summary>
    public async Task FollowAsync(RequestRouter router, CancellationToken cancellation)
    {
        try
        {
            await State.RequireTopicAsync(router, cancellation);
            var next = Resume(await EndAsync());
            var starts = new Dictionary<int, long> { [0] = next };
            using var reader = TopicReader.On(router)(State.Topic, starts, isBounded: false, null);
            for (var paused = new HashSet<int>(); ; Versions.Trim())
            {
                foreach (var data in (await reader.FetchAsync(paused, cancellation)).Data)
                    next = data.Walk(this);
                if (_wholeFrom is not null)
                    Reached(next, await EndAsync());
            }
        }
        catch (InvalidDataException)
        {
            Discard();
            throw;
        }

        async Task<long> EndAsync() =>
            (await router.OffsetsAsync(State.Topic, OffsetSpec.LastStable, cancellation)).TryGetValue(0, out var end)
                ? end : throw new IOException($"topic {State.Topic} was deleted");
    }

    /// <inheritdoc cref="Changelogs.LoggedState.Resume"/>
    public long Resume(long end)
    {
        var start = State.Resume(end);
        Versions.Load();
        return start;
    }

    /// <param name="end">The changelog's last stable offset, requested after the records were read.</param>
    public void Reached(long next, long end)
    {
        if (_wholeFrom is not null && next >= end && _records == 0)
            Publish(next);
        else if (_wholeFrom == Unknown)
            _wholeFrom = end;
    }

    public void Visit(in Record record)
    {
        var epoch = Versions.Newest.Epoch;
        var table = State.Decode(record, out var key, out var value);
        Versions.Set(table, key, value);
        if (Versions.Newest.Epoch == epoch)
        {
            _records++;
            return;
        }
        if (Versions.Newest.Epoch != epoch + 1 || Versions.Newest.Records != _records)
            _wholeFrom = Unknown;
        _records = 0;
        if (record.Offset >= (_wholeFrom ?? 0))
            Publish(record.Offset + 1);
    }

    public void Boundary(long nextOffset)
    {
        // Compaction removes transaction markers, so only the commit records end epochs.
    }

    private void Publish(long offset)
    {
        _wholeFrom = null;
        Versions.Publish();
        Versions.Trim();
        State.Offset = offset;
        State.Snapshot(isStopping: false, Versions.Gate);
    }
}
