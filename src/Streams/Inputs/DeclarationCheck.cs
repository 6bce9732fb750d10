using Millrace.Streams.Formats;
using Millrace.Streams.Operators;

namespace Millrace.Streams.Inputs;

/// <summary>
/// Acts on records that differ from their relation's declaration. A topic keeps records from before a change of its
/// table, so only the newest record can show that the declaration is wrong. Older ones leave stale rows.
/// </summary>
internal sealed class DeclarationCheck(Source source, Action<string> warn)
{
    private readonly int _recordTime = Source.RecordTimeOf(source.Relation);
    private Mismatch? _reported;
    private long _newestAt = long.MinValue;
    private bool _isNew;

    public Mismatch? OfNewest { get; private set; }

    public bool IsContradicted => OfNewest is { Stops: true };

    /// <summary>Notes a record that has just been applied.</summary>
    /// <param name="isNew">Whether it arrived while the query was running.</param>
    public void Add(in Held held, bool isNew)
    {
        var mismatch = held.Mismatch;

        // Only a row shows which columns the source has.
        var time = held.Row[_recordTime].Long;
        if ((held.Kind == ChangeKind.Put || mismatch is not null) && (isNew || time >= _newestAt))
        {
            _newestAt = time;
            OfNewest = mismatch;
            _isNew = isNew;
        }
        if (mismatch is null)
            return;
        var isFirst = mismatch.Message != _reported?.Message;
        if (mismatch.IsOfKey ? isFirst : held.Kind == ChangeKind.Put)
            source.MarkStale(mismatch.IsOfKey ? null : held.Row, mismatch.Message);
        if (isFirst && !mismatch.IsExpected)
            warn(mismatch.IsOfKey ? mismatch.Message : $"{mismatch.Message}, which is NULL for it");
        _reported = mismatch;
    }

    /// <param name="isAtEnd">Whether every record that the topic is known to have has been added.</param>
    /// <exception cref="Values.SqlException">The newest record contradicts the declaration.</exception>
    public void Require(bool isAtEnd)
    {
        if (IsContradicted && (isAtEnd || _isNew))
            throw OfNewest!.ToError();
    }
}
