using System.Text.Unicode;
using Millrace.Base;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Protocol.Records;
using Millrace.Schemas.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// Writes one view's epochs: its changes, its changelog and what it drops, each epoch in one Kafka transaction.
/// Opening it fences the view's previous writer. Its calls block.
/// </summary>
internal sealed class ViewWriter : IQueryLog, IDisposable
{
    public const string DroppedSuffix = ".dropped";

    /// <summary>Long enough for the swap of a large view. A new writer ends an open transaction at once.</summary>
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromMinutes(10);

    private readonly (SqlHost Host, RequestRouter Router, Relation View, ViewState State) _of;
    private readonly CancellationToken _cancellation;
    private readonly TransactionalProducer _producer;
    private readonly IRowEncoder _keys;
    private readonly IRowEncoder _values;
    private readonly JsonOutput _json = new();
    private readonly (RecordEncoder Encoder, Datum[] Row)? _inserts;
    private readonly string _changelog;
    private readonly string _dropped;
    private readonly CopyMarker _marker;
    private readonly bool _isEncrypted;
    private long _now;
    private bool _hasDroppedTopic;
    private bool _hasMarkedEpoch;

    public ViewWriter(SqlHost host, RequestRouter router, CatalogEntry entry, Relation view, ViewState state,
        CancellationToken cancellation)
    {
        _of = (host, router, view, state);
        _cancellation = cancellation;
        _changelog = entry.Changelog;
        _dropped = view.OutputTopic + DroppedSuffix;
        _isEncrypted = entry.IsEncrypted;
        _marker = new CopyMarker(router, _dropped);
        var key = view.Insertion is null ? view.Key ?? view.Plan!.Key ?? [] : [];
        var isTyped = view.EmbedsSchemas || view.Encoding != Encoding.Json;
        _keys = isTyped ? new TypedEncoder(view, key) : new RowEncoder(view.Columns, key) { ListsJsonNulls = true };

        // The sinks of an earlier release's view may have no column for a further field.
        _values = isTyped ? new TypedEncoder(view, null)
            : new RowEncoder(view.Columns) { ListsJsonNulls = entry.Rules >= CatalogEntry.ExactRules };
        if (view.Layout is not null)
        {
            _keys = new LayoutKey(view);
            _values = new LayoutPart(view, isKey: false);
        }
        HasKeys = view.Key is not null || key.Count > 0 || view.Layout is not null;
        if (view.Insertion is { Target: var target })
            _inserts = (new RecordEncoder(target), new Datum[target.Columns.Count]);
        _producer = new TransactionalProducer(router, new ProducerOptions(entry.TransactionalId, TransactionTimeout)
        {
            Appended = (partition, first, count) =>
            {
                if (partition.Topic == _changelog)
                    state.Appended(first, count);
            },
        }, host.Log);
    }

    /// <summary>Whether the transaction has records.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Whether the result is published, which it is not before a swap or while it is first built.</summary>
    public bool IsLive { get; set; }

    public long Records { get; private set; }

    public long Dropped { get; private set; }

    /// <summary>Names the input record that is being processed.</summary>
    public Func<RecordPlace?> Current { get; set; } = () => null;

    private bool HasKeys { get; }

    /// <summary>Ends the open transaction of a view's writer, and makes its next one fail.</summary>
    public static void Fence(
        RequestRouter router, CatalogEntry entry, Action<Notice> log, CancellationToken cancellation)
    {
        using var producer =
            new TransactionalProducer(router, new ProducerOptions(entry.TransactionalId, TransactionTimeout), log);
        producer.Open(cancellation);
    }

    public void Open() => _producer.Open(_cancellation);

    public void Log(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Write(_changelog, key, value);

    public void Publish(Change change)
    {
        if (_inserts is var (encoder, row))
        {
            if (IsLive)
                Insert(encoder, _of.View.Insertion!.Place(change.After!, row));
            return;
        }
        var key = HasKeys ? _keys.Encode((change.After ?? change.Before)!, change.Copy) : default;
        var value = change.After is null ? default : _values.Encode(change.After);
        if (IsLive)
            Publish(key, value, _of.View.Layout?.Time is { } time ? change.After![time] : default);
        else if (_of.View.Key is not null && value.IsEmpty)
            _of.State.Store.Table(OperatorContext.ResultTable).Delete(key);
        else if (_of.View.Key is not null)
            _of.State.Store.Table(OperatorContext.ResultTable).Put(key, value);
    }

    /// <param name="value">Empty for a tombstone.</param>
    /// <param name="time">The record's time; NULL for the epoch's.</param>
    public void Publish(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, Datum time = default)
    {
        Records++;
        var now = Begin();
        _producer.Produce(_of.View.Topic!, new Record
        {
            Timestamp = time.IsNull ? now : Math.Max(0, time.Long / Times.Millisecond),
            HasKey = _of.View.Key is not null || !key.IsEmpty, // In ksqlDB's formats an empty text is an empty key.
            Key = key,
            HasValue = !value.IsEmpty,
            Value = value,
        }, null, _cancellation);
    }

    public void Drop(DroppedRecord record)
    {
        BeginDropped(record.Reason, record.Message, Current());
        foreach (var (name, bytes) in new[] { ("key", record.Key), ("value", record.Value) })
        {
            if (bytes is null)
                continue;
            _json.Raw(Utf8.IsValid(bytes) ? $",\"{name}\":" : $",\"{name}_base64\":");
            if (Utf8.IsValid(bytes))
                _json.String(bytes.AsSpan());
            else
                _json.Base64(bytes);
        }
        EndDropped();
    }

    public void Drop(DroppedRow row)
    {
        BeginDropped(row.Reason, row.Message, row.Place ?? Current());
        _json.Raw(",\"row\":");
        _json.Raw(new RowEncoder(row.Columns) { OmitsNulls = true }.Encode(row.Row));
        EndDropped();
    }

    public void Warn(string message) => _of.Host.Log($"view {_of.View.Name.As("view")}: {message.As("reason")}");

    public void Commit()
    {
        _producer.Commit(_cancellation);
        Invariant.That(!_producer.HasUncommitted);
        IsOpen = false;
        _hasMarkedEpoch = false;
    }

    public void Dispose()
    {
        _producer.Abort();
        _producer.Dispose();
    }

    /// <summary>Marks the transaction as open, and returns the timestamp of its records.</summary>
    private long Begin()
    {
        if (!IsOpen)
        {
            IsOpen = true;
            _now = _of.Host.Time.GetUtcNow().ToUnixTimeMilliseconds();
        }
        return _now;
    }

    private void Write(string topic, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        _producer.Write(topic, key, value, _cancellation, Begin());

    private void Insert(RecordEncoder encoder, Datum[] row)
    {
        var target = _of.View.Insertion!.Target;
        try
        {
            _producer.Insert(target.Topic!, encoder.Encode(row), Begin(), _cancellation);
            Records++;
        }
        catch (SqlException e) when (e.State != SqlState.UndefinedObject) // A missing schema concerns every row.
        {
            Drop(new DroppedRow("error", e.Describe(), target.Columns, row));
        }
    }

    private void BeginDropped(string reason, string message, RecordPlace? place)
    {
        _json.Clear();
        _json.Raw($"{{\"reason\":\"{reason}\",\"message\":");
        _json.String(message);
        if (place is not var (topic, partition, offset))
            return;
        _json.Raw($",\"topic\":\"{topic}\",");
        _json.Raw($"\"partition\":{partition},\"offset\":{offset}");
    }

    private void EndDropped()
    {
        // An append-only replacement first reads what the old definition has published or dropped already.
        if (!IsLive && _of.View.Key is null)
            return;
        if (!_hasDroppedTopic)
        {
            _of.Router.CreateTopicAsync(_dropped, isCompacted: false, _cancellation, isEncrypted: _isEncrypted)
                .GetAwaiter().GetResult();
            Warn($"records are dropped; topic {_dropped} has them with their reasons");
        }
        if (!_hasMarkedEpoch)
            _marker.MarkAsync(DroppedTopics.SourcesOf(_of.View), _cancellation).GetAwaiter().GetResult();
        _hasMarkedEpoch = true;
        _hasDroppedTopic = true;
        Dropped++;
        _json.Raw((byte)'}');
        Write(_dropped, default, _json.Written);
    }
}
