using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>Turns a view's changes into the records of its topic. Each call reuses its buffer.</summary>
internal sealed class ViewEncoder
{
    private readonly IRowEncoder _keys;
    private readonly IRowEncoder _values;
    private readonly bool _hasKeys;
    private readonly int? _time;

    public ViewEncoder(CatalogEntry entry, Relation view)
    {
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
        _hasKeys = view.Key is not null || key.Count > 0 || view.Layout is not null;
        _time = view.Layout?.Time;
    }

    public ReadOnlySpan<byte> KeyOf(Change change) =>
        _hasKeys ? _keys.Encode((change.After ?? change.Before)!, change.Copy) : default;

    /// <summary>Empty for a tombstone.</summary>
    public ReadOnlySpan<byte> ValueOf(Change change) => change.After is null ? default : _values.Encode(change.After);

    /// <summary>NULL if the record gets the time of its epoch.</summary>
    public Datum TimeOf(Change change) => _time is { } column && change.After is { } row ? row[column] : default;
}
