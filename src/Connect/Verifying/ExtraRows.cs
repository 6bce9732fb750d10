using Millrace.Connect.Io;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;

namespace Millrace.Connect.Verifying;

/// <summary>
/// Finds the rows of a sink's table that no compared key has led to. A count shows whether there are any, and a list
/// of the target's keys names them. Owned by one task.
/// </summary>
internal sealed class ExtraRows(DigestStore store)
{
    private const int NoList = -1;

    /// <summary>Whether each found row was listed, by its <see cref="ISinkReader.RowKey"/>.</summary>
    private readonly DigestMap<bool> _rowKeys = store.NewMap<bool>();

    /// <summary>The listed keys that were not compared, with the number of the last list that has had it.</summary>
    private readonly DigestMap<int> _unmatched = store.NewMap<int>();

    private readonly List<string> _names = [];
    private int _list;
    private long _found;
    private long? _counted;

    /// <summary>The listed keys that were compared; null without a list.</summary>
    private long? _matched;

    /// <summary>Whether the keys are listed whatever their count is, which a delete meanwhile lowers.</summary>
    public bool AlwaysLists { get; set; }

    /// <summary>How many unmatched rows may be of changed keys; null without <see cref="ChangedRows"/>.</summary>
    public int? OpenChanges { get; set; }

    public bool HasKeysOfRecords => _found > 0 && _rowKeys.Count == 0;

    public bool HasUnmatched => _unmatched.Values.Contains(_list);

    public int MaxNamed { get; set; } = 1000;

    public bool IsSearched => (_counted ?? _matched) is not null;

    /// <summary>The first extra keys; none unless the list has had each row that a compared key has led to.</summary>
    public IReadOnlyList<string> Removable => _matched >= _found ? _names : [];

    /// <summary>Notes a row that the target has for a compared key.</summary>
    public void Found(IReadOnlyDictionary<string, StoredValue> row)
    {
        _found++;
        if (row.TryGetValue(ISinkReader.RowKey, out var key))
            _rowKeys.Set(DigestStore.DigestOf(key.Text));
    }

    /// <summary>Notes a row that the target has for a changed key. Returns whether the first list has had it.</summary>
    public bool Match(string rowKey)
    {
        var key = DigestStore.DigestOf(rowKey);
        if (!_unmatched.Contains(key))
            return _rowKeys.Find(key) == true;
        _unmatched.Set(key, NoList);
        return true;
    }

    /// <summary>Forgets the unmatched rows that the target no longer has.</summary>
    public async Task ListAgainAsync(ISinkReader reader, string topic, CancellationToken cancellation)
    {
        _list++;
        if (await reader.CountAsync(topic, cancellation) == 0 || reader.KeysAsync(topic, cancellation) is not { } keys)
            return;
        await foreach (var key in keys.Select(text => DigestStore.DigestOf(text)).WithCancellation(cancellation))
        {
            if (_unmatched.Find(key) == _list - 1)
                _unmatched.Set(key, _list);
        }
    }

    /// <summary>After the topic's rows are compared. Returns false if the reader can neither count nor list.</summary>
    public async Task<bool> SearchAsync(ISinkReader reader, ComparedTopic topic, CancellationToken cancellation)
    {
        _unmatched.Clear();
        _names.Clear();
        (_counted, _matched) = (await reader.CountAsync(topic.Name, cancellation), null);
        if (_counted <= (AlwaysLists ? 0 : _found) || reader.KeysAsync(topic.Name, cancellation) is not { } keys)
            return _counted is not null;
        _matched = 0;
        await foreach (var text in keys.WithCancellation(cancellation))
        {
            var key = DigestStore.DigestOf(text);
            var isFound = _rowKeys.Contains(key);
            if (isFound)
                _rowKeys.Set(key, true);
            if (_rowKeys.Count > 0 ? isFound : topic.Scanned.Contains(key) || topic.Keys.Contains(key))
                _matched++;
            else if (_unmatched.Set(key) && _names.Count < MaxNamed)
                _names.Add(text);
        }
        return true;
    }

    /// <summary>Adds the extra rows that no change explains to the result.</summary>
    /// <param name="original">What the target is compared with, for the report.</param>
    public void Settle(TableResult table, DigestMap<bool> changed, string original)
    {
        var isListWhole = _matched >= _found - changed.Count;
        var countDecides = changed.Count == 0 ? _counted <= _found : !HasKeysOfRecords && OpenChanges is null;
        if (!isListWhole || countDecides)
        {
            table.Extra = Math.Max(0, (_counted ?? _matched + _unmatched.Count ?? 0) - _found - changed.Count);
            return;
        }
        table.Extra = Math.Max(0, _unmatched.Entries().LongCount(row => IsExtra(row.Key)) - (OpenChanges ?? 0));
        table.Lines.AddRange(_names.Where(key => OpenChanges is null or 0 && IsExtra(DigestStore.DigestOf(key)))
            .Take(Comparison.DefaultShown)
            .Select(key => $"{table.Name}: key {key} is not in the {original}, but the target has it"));

        // The list does not show a key that the target has twice.
        table.Extra = Math.Max(table.Extra, _counted - _found - changed.Count ?? 0);

        bool IsExtra(UInt128 key) => _unmatched.Find(key) == _list && !changed.Contains(key);
    }
}
