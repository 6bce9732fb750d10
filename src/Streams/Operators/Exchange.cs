using Millrace.Base;
using Millrace.Streams.Expressions;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Runs a keyed operator on several threads. It collects a batch of rows and divides it by key. While the shards
/// process it, the view's own thread passes on the results of the previous batch and collects the next. Invariants:
/// 1. The rows of a key reach one shard, in their order.
/// 2. Final rows leave in the order in which one operator would emit them, and all others in the order of their key.
/// 3. After a flush nothing is buffered and no shard is in use.
/// Until the state is divided, rows go straight to the one operator.
/// </summary>
/// <param name="firstTable">The number of the operator's first logged table.</param>
internal sealed class Exchange(
    KeyedOperator whole, CreateKeyed create, int firstTable, OperatorContext context, Shards shards, Push next)
    : Operator, IDisposable
{
    private readonly RowWriter _key = new();
    private ShardOperator[] _operators = [];
    private Eval[][] _keys = [];

    /// <summary>The batch that is being collected, and the one before it. Each has a job for each shard.</summary>
    private ShardJob[] _open = [], _previous = [];

    /// <summary>The next row of each shard, while results are merged.</summary>
    private BufferedRow?[] _heads = [];
    private RecordPlace? _place;
    private bool _isLargeEpoch;

    public Push PushOf(int input)
    {
        var push = whole.Inputs[input].Push;
        return (row, count) =>
        {
            if (_operators.Length == 0)
                push(row, count);
            else
                Collect(input, row, count);
        };
    }

    /// <summary>Starts to use the shards, between two epochs.</summary>
    public void Divide()
    {
        _keys = [.. whole.Inputs.Select(input => Compile(input.Key))];
        _operators = [.. shards.Stores.Shards.Select(store => new ShardOperator(context, store, firstTable, create))];
        _heads = new BufferedRow?[_operators.Length];
        _open = NewBatch();
        _previous = NewBatch();
    }

    public override void Flush()
    {
        if (_operators.Length == 0)
        {
            whole.Flush();
            return;
        }
        foreach (var job in _open)
            job.MustFlush = true;
        Dispatch();
        shards.Finish();
        Emit(_previous);
        shards.Finish();
        Invariant.That(!Array.Exists(_open, job => job.HasWork) && !Array.Exists(_previous, job => job.HasWork));
        foreach (var shard in _operators)
            context.ReportFailuresOf(shard.Context);
        foreach (var job in _isLargeEpoch ? [] : _open.Concat(_previous))
        {
            job.Rows.Trim();
            job.Output.Trim();
        }
        _isLargeEpoch = false;
    }

    public void Dispose()
    {
        foreach (var job in _open.Concat(_previous))
            job.Dispose();
    }

    private ShardJob[] NewBatch()
    {
        var places = new List<RecordPlace?>();
        return Array.ConvertAll(_operators, shard => new ShardJob(shard, places, shards));
    }

    private void Collect(int input, Datum[] row, long count)
    {
        var job = _open[ShardOf(_keys[input], row)];
        job.Rows.Add(row, count, job.Places.Count).Input = input;
        job.Places.Add(context.Place());
        if (job.Places.Count < shards.Parallelism.BatchRows && job.Rows.Bytes < shards.Parallelism.BufferBytes)
            return;
        _isLargeEpoch = true;
        Dispatch();
    }

    private int ShardOf(Eval[] key, Datum[] row)
    {
        try
        {
            Functions.BeginRow();
            _key.Reset();
            foreach (var value in key)
                _key.Value(value(row));
            return KeyRoute.ShardOf(_key.Span, _operators.Length);
        }
        catch (SqlException)
        {
            return 0; // The key fails in the operator too, which reports the row.
        }
    }

    /// <summary>Starts the open batch, and passes on the results of the previous one.</summary>
    private void Dispatch()
    {
        shards.Finish();

        // A job that has stopped early must end before its shard gets later rows.
        if (Array.Exists(_previous, job => job.HasWork))
        {
            Emit(_previous);
            shards.Finish();
        }
        var full = _open;
        _open = _previous;
        _previous = full;
        if (_isLargeEpoch)
            shards.Start(_previous.Where(job => job.HasWork));
        else
            Array.ForEach(_previous, job => job.Run());
        Emit(_open);
    }

    /// <summary>Merges the results of a batch whose jobs have run, and empties it.</summary>
    private void Emit(ShardJob[] batch)
    {
        var places = batch[0].Places;
        var outer = context.Place;
        context.Place = () => _place;
        for (var i = 0; i < batch.Length; i++)
        {
            Publish(batch[i]);
            _heads[i] = Take(batch[i]);
        }
        for (int first; (first = FirstHead()) >= 0; _heads[first] = Take(batch[first]))
        {
            var row = _heads[first]!;
            _place = row.Sequence < places.Count ? places[row.Sequence] : null;
            next(row.Values, row.Count);
        }
        context.Place = outer;
        places.Clear();
        foreach (var job in batch)
        {
            job.Rows.Clear();
            job.Pushed = 0;
        }
    }

    private int FirstHead()
    {
        var first = -1;
        for (var i = 0; i < _heads.Length; i++)
        {
            if (_heads[i] is { } head && (first < 0 || head.IsBefore(_heads[first]!)))
                first = i;
        }
        return first;
    }

    /// <summary>Returns a job's next result, for which it continues a job that has stopped early.</summary>
    private BufferedRow? Take(ShardJob job)
    {
        while (true)
        {
            if (job.Output.Take() is { } row)
                return row;
            job.Output.Clear();
            if (!job.HasWork)
                return null;
            shards.Finish();
            job.Run();
            Publish(job);
        }
    }

    /// <summary>Passes on a job's changelog and late rows.</summary>
    private void Publish(ShardJob job)
    {
        if (shards.Stores.Main.Changelog is { } changelog)
            job.Output.WriteChanges(changelog);
        _place = null;
        foreach (var row in job.Dropped)
            context.Drop(row);
        job.Dropped.Clear();
    }
}
