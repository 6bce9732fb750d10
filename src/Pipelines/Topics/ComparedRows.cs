using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Io;
using Millrace.Connect.Verifying;
using Millrace.Pipelines.Topics.Formats;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Compares one of <see cref="RowTopics"/> with its table. Unlike <see cref="LiveRows"/>, it accepts what a healthy
/// topic has: events with a dropped column, without a later one that is NULL or announced, with an announced column's
/// former name, or without an unchanged value. It takes the records before a view, then the view's rows, and then the
/// later records. Single use; owned by one task.
/// </summary>
/// <param name="schema">That of the table's rows; null for documents.</param>
internal sealed class ComparedRows(EventFormat format, string topic, Schema? schema, DigestStore store)
{
    private readonly DigestMap<Row> _rows = store.NewMap<Row>();
    private readonly HashSet<string> _columns = [.. (schema?.Fields ?? []).Select(it => SchemaNames.Scrubbed(it.Name))];

    /// <summary>The lists of columns that events lack. The first is empty.</summary>
    private readonly List<HashSet<string>> _unchanged = [[]];
    private long _tableRows;
    private long _partialRows;
    private long _unreadable;

    /// <summary>See <see cref="TopicRoute.Announced"/>.</summary>
    public IReadOnlyList<ColumnOrigin> Announced { get; init; } = [];

    /// <summary>Whether a migration has come during the comparison, so that a difference proves nothing.</summary>
    public bool IsMigrating { get; set; }

    private Dictionary<string, string> PresentNames => field ??= Announced
        .SelectMany(origin => origin.Names.Select(name => (Former: name, Present: origin.Names[0])))
        .DistinctBy(it => SchemaNames.Scrubbed(it.Former))
        .ToDictionary(it => SchemaNames.Scrubbed(it.Former), it => SchemaNames.Scrubbed(it.Present));

    /// <summary>The digests of the announced constants, by their columns.</summary>
    private Dictionary<string, UInt128> Fills => field ??= FillDigests().ToDictionary();

    public void AddPublished(ReadRecord record)
    {
        if (Read(record) is not { } change)
            return;
        if (KeyOf(change) is { } key)
        {
            var shape = ShapeOf(change);
            _rows.Set(key, DigestOf(change, "after"u8, shape) is { } row ? new Row(1, (ulong)row, shape) : default);
            return;
        }

        // Between a gap and its copy, a change may be of a row that the topic has never had.
        if (DigestOf(change, "before"u8) is { } old && _rows.Find(old) is { Surplus: > 0 })
            Count(old, -1);
        Count(DigestOf(change, "after"u8), 1);
    }

    /// <param name="row">As a plain connector writes it.</param>
    public void AddOfTable(ReadRecord row)
    {
        _tableRows++;
        var change = format.Decode(topic, format.AsPublished(topic, row));
        if (KeyOf(change) is not { } key)
        {
            Count(DigestOf(change, "after"u8), -1);
            return;
        }
        var last = _rows.Find(key).GetValueOrDefault();
        var digest = (ulong)DigestOf(change, "after"u8, last.Shape).GetValueOrDefault();
        _partialRows += last.Shape > 0 ? 1 : 0;
        _rows.Set(key, new Row(Surplus: last.Surplus > 0 && last.Digest == digest ? 0 : -1));
    }

    /// <summary>Takes a record that the view may or may not have, so that its row proves nothing.</summary>
    public void AddLater(ReadRecord record)
    {
        if (Read(record) is not { } change)
            return;
        Excuse(KeyOf(change) ?? DigestOf(change, "before"u8));
        Excuse(KeyOf(change) ?? DigestOf(change, "after"u8));
    }

    public void Report(TableResult result)
    {
        result.Rows = _tableRows;
        foreach (var row in _rows.Values.Where(it => it.Surplus != 0))
        {
            if (row.IsChanging || IsMigrating)
                result.Changing++;
            else if (row.Surplus > 0)
                result.Extra += row.Surplus;
            else
                result.Different -= row.Surplus;
        }
        if (_unreadable > 0)
            result.AddProblem($"{result.Name}: topic {topic} has {_unreadable} records of another format");
        if (_partialRows > 0)
            result.Lines.Add($"{result.Name}: {_partialRows} rows are compared without their unchanged large values");
    }

    /// <summary>The complement keeps a key apart from a row without a key.</summary>
    private static UInt128? KeyOf(DecodedEvent change) =>
        change.KeyFields().Count > 0 ? ~RowDigests.Of(change.Key) : null;

    private static UInt128 DigestOf(string column, ReadOnlySpan<byte> value) =>
        RowDigests.Of([.. Encoding.UTF8.GetBytes(column), (byte)':', .. value]);

    /// <summary>Returns the present name of a member's column.</summary>
    private string ColumnOf(ReadOnlySpan<byte> name)
    {
        var written = SchemaNames.Scrubbed(JsonSerializer.Deserialize<string>(name) ?? "");
        return PresentNames.GetValueOrDefault(written, written);
    }

    private IEnumerable<KeyValuePair<string, UInt128>> FillDigests()
    {
        foreach (var (names, fill) in Announced.Where(origin => origin.Fill is not (null or "null")))
        {
            if (schema?.Fields?.FirstOrDefault(it => it.Name == names[0]) is not { } column || fill is null)
                continue;
            var plain = new JsonOutput();
            PlainJson.WritePayload(column.Schema, Encoding.UTF8.GetBytes(fill), plain);
            var name = SchemaNames.Scrubbed(column.Name);
            yield return new(name, plain.Written.SequenceEqual("null"u8) ? 0 : DigestOf(name, plain.Written));
        }
    }

    private DecodedEvent? Read(ReadRecord record)
    {
        var change = format.TryDecode(topic, record);
        _unreadable += change is null ? 1 : 0;
        return change;
    }

    private int ShapeOf(DecodedEvent change)
    {
        var lacking = new HashSet<string>();
        for (var item = new JsonMembers(JsonMembers.Find(change.Envelope, "unchanged"u8)); item.MoveNext();)
            lacking.Add(ColumnOf(item.Json));
        if (!_unchanged.Exists(lacking.SetEquals))
            _unchanged.Add(lacking);
        return _unchanged.FindIndex(lacking.SetEquals);
    }

    private UInt128? DigestOf(DecodedEvent change, ReadOnlySpan<byte> side, int shape = 0)
    {
        var row = JsonMembers.Find(change.Envelope, side);
        if (row.IsEmpty || row.SequenceEqual("null"u8))
            return null;
        if (row[0] != '{')
            return RowDigests.Of(row);

        // Each constant counts until the row shows a value of its own for that column.
        var sum = UInt128.Zero;
        foreach (var (name, fill) in Fills)
            sum += _unchanged[shape].Contains(name) ? 0 : fill;
        for (var member = new JsonMembers(row); member.MoveNext();)
        {
            var name = ColumnOf(member.Name);
            var isCompared = _columns.Contains(name) && !_unchanged[shape].Contains(name);
            if (isCompared)
                sum -= Fills.GetValueOrDefault(name);
            if (_columns.Count == 0 || (isCompared && !member.Json.SequenceEqual("null"u8)))
                sum += DigestOf(name, member.Json);
        }
        return sum;
    }

    private void Count(UInt128? keyless, int change)
    {
        if (keyless is { } identity)
            _rows.Set(identity, new Row(_rows.Find(identity).GetValueOrDefault().Surplus + change));
    }

    private void Excuse(UInt128? changed)
    {
        if (changed is { } identity && _rows.Find(identity) is { } row)
            _rows.Set(identity, row with { IsChanging = true });
    }

    /// <param name="Surplus">How much more often the topic has the row than the table.</param>
    /// <param name="Shape">The index of the columns that its last event lacks.</param>
    private readonly record struct Row(int Surplus, ulong Digest = 0, int Shape = 0, bool IsChanging = false);
}
