using Millrace.Streams.Moments;
using Millrace.Streams.Operators;
using Millrace.Streams.Queries;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>
/// What one view is about to write. All views share a transaction, so a view writes nothing until it has computed and
/// encoded its whole epoch, and its failure leaves the others' records alone.
/// </summary>
internal sealed class Outbox(
    SourceServices services, PlannedView view, StateStore state, CancellationToken cancellation)
{
    private readonly StateTable _items = state.Scratch();
    private readonly DroppedEncoder _droppedEncoder = new();
    private readonly DroppedWriter _dropped = new(services.Host, services.Server, view.Entry, view.Relation);
    private readonly RowWriter _key = new();
    private readonly RowWriter _value = new();
    private readonly Datum[] _row = new Datum[view.Relation.Columns.Count];
    private long _count;

    /// <summary>In the order in which they are written.</summary>
    private enum Item
    {
        Tombstone,
        Record,
        Row,
        Dropped,
    }

    public ViewEncoder Encoder { get; } = new(view.Entry, view.Relation);

    /// <summary>Whether dropped rows are left out, because their topic has them already.</summary>
    public bool OmitsDropped { get; set; }

    public long Records { get; private set; }

    public long Dropped => _dropped.Count;

    public long Epochs { get; private set; }

    private Cursor Items => field ??= new Cursor(_items);

    /// <summary>Adds a change of the result, for both the store and the topic.</summary>
    public void Add(Change change)
    {
        AddRow((change.After ?? change.Before)!, change.After is null ? -1 : 1);
        AddRecord(Encoder.KeyOf(change), Encoder.ValueOf(change));
    }

    /// <param name="sign">Negative to delete the row, or one of its copies.</param>
    public void AddRow(Datum[] row, int sign) =>
        Add(Item.Row, _value.Reset().Long(sign).Values(row.AsSpan(0, _row.Length)).Span);

    /// <param name="value">Empty for a tombstone.</param>
    public void AddRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Add(value.IsEmpty ? Item.Tombstone : Item.Record, _value.Reset().Long(key.Length).Raw(key).Raw(value).Span);

    public void Drop(DroppedRow row)
    {
        if (!OmitsDropped)
            Add(Item.Dropped, _droppedEncoder.Encode(row, null));
    }

    /// <summary>Writes everything in the open epoch.</summary>
    public void Send(SourceStore store, EpochProducer producer)
    {
        if (_count == 0)
            return;
        var rows = store.Write(view.Id);
        for (Items.Seek([]); Items.MoveNext();)
        {
            var item = (Item)new RowReader(Items.Key).Long();
            if (item == Item.Dropped)
                _dropped.Write(producer, Items.Value, cancellation);
            else if (item == Item.Row)
                Store(new RowReader(Items.Value), rows);
            else
                Publish(new RowReader(Items.Value), producer);
        }
        _items.Clear();
        _count = 0;
        Epochs++;
    }

    private void Add(Item item, ReadOnlySpan<byte> value) =>
        _items.Put(_key.Reset().Long((int)item).Long(_count++).Span, value);

    private void Store(RowReader item, RelationWriter rows)
    {
        var sign = item.Long();
        item.Values(_row);
        if (sign < 0)
            rows.Delete(_row);
        else
            rows.Put(_row);
    }

    private void Publish(RowReader item, EpochProducer producer)
    {
        var keyLength = (int)item.Long();
        producer.Publish(view.Relation, item.Rest[..keyLength], item.Rest[keyLength..], default);
        Records++;
    }
}
