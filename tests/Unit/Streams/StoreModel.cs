using System.Collections.Concurrent;
using System.Collections.Immutable;
using Millrace.Streams.Expressions;
using Millrace.Streams.Moments;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>Makes random changes to a store and to lists of rows. Any thread can compare a moment with them.</summary>
internal sealed class StoreModel(Random random)
{
    public const string Keyed = "keyed", Multiset = "multiset";

    private static readonly string[] Names = [Keyed, Multiset];
    private static readonly Column[] FirstColumns = [new("id", SqlType.Integer), new("amount", SqlType.Numeric)];

    private readonly ConcurrentDictionary<long, ImmutableDictionary<string, Content>> _commits = [];
    private ImmutableDictionary<string, Content> _open = [];
    private int _lastColumn;

    public static SharedIndex NewIndex(string name) =>
        new(name, [Expr.Column(1, SqlType.Numeric, "amount").AsKey()]);

    public void Restart(SourceStore store)
    {
        _open = _commits.GetValueOrDefault(store.Last.Epoch) ?? [];
        foreach (var name in Names.Except(_open.Keys))
        {
            _open = _open.Add(name, new Content([.. FirstColumns, NewColumn()], []));
            store.Create(name, _open[name].Columns, name == Keyed ? [0] : null);
        }
    }

    public void Commit(long epoch) => _commits[epoch] = _open;

    /// <param name="commit">Ends an epoch in the middle of a load.</param>
    public void Change(SourceStore store, Action commit)
    {
        foreach (var name in random.GetItems(Names, 3))
        {
            var content = random.Next(30) switch
            {
                0 or 1 => Alter(store, name),
                2 or 3 => Replace(store, name, commit),
                _ => Write(store.Write(name), _open[name], random.Next(30)),
            };
            _open = _open.SetItem(name, content);
        }
    }

    public void Check(Moment earlier, Moment later, Random chance)
    {
        foreach (var name in Names)
        {
            CheckReads(later, name, chance);
            CheckReads(earlier, name, chance);
            var rows = _commits[earlier.Epoch][name].Rows.Select(Text).ToList();
            for (var changes = later.ChangesSince(earlier, name); changes.MoveNext();)
            {
                Assert.True(later.HasChangedSince(earlier, name));
                for (var i = 0; i < changes.CopiesBefore; i++)
                    Assert.True(rows.Remove(Text(changes.Before!)));
                rows.AddRange(Enumerable.Repeat(Text(changes.After ?? []), (int)changes.CopiesAfter));
            }
            AssertRows(_commits[later.Epoch][name].Rows, rows);
        }
    }

    private static string Text(Datum[] row) => Convert.ToHexString(new RowWriter().Values(row).Span);

    private static void AssertRows(IEnumerable<Datum[]> expected, IEnumerable<string> actual) =>
        Assert.Equal(expected.Select(Text).Order(StringComparer.Ordinal), actual.Order(StringComparer.Ordinal));

    private static List<Datum[]> RowsOf(RowCursor cursor)
    {
        var rows = new List<Datum[]>();
        while (cursor.MoveNext())
            rows.AddRange(Enumerable.Repeat(cursor.Row.ToArray(), (int)cursor.Copies));
        return rows;
    }

    private static void CheckRange(RowCursor cursor, IEnumerable<Datum[]> all, int column, Random chance)
    {
        var low = Limit(chance.Next(-3, 3));
        var high = chance.Next(2) == 0 ? default : Limit(chance.Next(9));
        var isDescending = chance.Next(2) == 0;
        var rows = RowsOf(cursor.Seek(new RowWriter().Value(low).Span, new RowWriter().Value(high).Span, isDescending));
        AssertRows(all.Where(row => Datum.Compare(row[column], low) >= 0 && Datum.Compare(row[column], high) < 0),
            rows.Select(Text));
        var steps = rows.Zip(rows.Skip(1), (a, b) => Datum.Compare(a[column], b[column]));
        Assert.DoesNotContain(steps, it => isDescending ? it < 0 : it > 0);
        AssertRows(all.Where(row => Datum.Compare(row[column], low) == 0), RowsOf(cursor.Seek([low])).Select(Text));

        Datum Limit(int value) => column == 0 ? Datum.Of(value) : Datum.OfScaled(value, 0);
    }

    private void CheckReads(Moment moment, string name, Random chance)
    {
        var (columns, rows) = _commits[moment.Epoch][name];
        Assert.Equal(columns.Select(it => it.Name), moment.Require(name).Columns.Select(it => it.Name));
        Assert.Equal(rows.Count, moment.Count(name));
        AssertRows(rows, RowsOf(moment.Rows(name)).Select(Text));
        CheckRange(moment.Rows(name), rows, 0, chance);
        using var index = NewIndex(name);
        CheckRange(moment.Rows(index, null, TestContext.Current.CancellationToken), rows, 1, chance);
    }

    private Column NewColumn() => new($"c{++_lastColumn}", SqlType.Text);

    private Datum AnyText() => random.Next(4) == 0 ? default
        : Datum.Of("secret\0" + new string('x', random.Next(200) == 0 ? 9000 : 150 * random.Next(2)));

    private Content Write(RelationWriter writer, Content content, int changes)
    {
        var rows = content.Rows;
        var isKeyed = writer.Relation.Key is not null;
        for (; changes > 0; changes--)
        {
            var amount = random.Next(9) == 0 ? default : Datum.OfScaled(10 * random.Next(-3, 9), random.Next(3));
            Datum[] row = !rows.IsEmpty && random.Next(3) == 0 ? rows[random.Next(rows.Count)]
                : [Datum.Of(random.Next(-3, 80)), amount, .. content.Columns.Skip(2).Select(_ => AnyText())];
            var at = rows.FindIndex(it => it[0].Long == row[0].Long && (isKeyed || Text(it) == Text(row)));
            var isDeleted = random.Next(3) == 0;
            if (isDeleted)
                Assert.Equal(at >= 0, writer.Delete(row));
            else
                writer.Put(row);
            rows = at >= 0 && (isDeleted || isKeyed) ? rows.RemoveAt(at) : rows;
            rows = isDeleted ? rows : rows.Add(row);
        }
        return content with { Rows = rows };
    }

    /// <summary>Inserts a third column, and renames or drops each later one.</summary>
    private Content Alter(SourceStore store, string name)
    {
        var (columns, rows) = _open[name];
        var kept = Enumerable.Range(2, columns.Count - 2).Where(_ => random.Next(2) == 0).ToList();
        List<AlteredColumn> altered =
        [
            .. FirstColumns.Select(it => new AlteredColumn(it, it.Name)), new(NewColumn(), null),
            .. kept.Select(it => new AlteredColumn(NewColumn(), columns[it].Name)),
        ];
        store.Alter(name, altered);
        return new Content(altered.ConvertAll(it => it.Column),
            rows.ConvertAll(row => (Datum[])[.. row[..2], default, .. kept.Select(it => row[it])]));
    }

    private Content Replace(SourceStore store, string name, Action commit)
    {
        using var staged = store.Stage(_open[name].Columns, name == Keyed ? [0] : null);
        var content = Write(staged, _open[name] with { Rows = [] }, random.Next(100));
        while (random.Next(2) == 0)
        {
            store.Load(staged, maxBytes: 1000);
            commit();
            content = Write(staged, content, random.Next(9));
        }
        if (random.Next(5) == 0)
            return _open[name];
        store.Merge(name, staged);
        return content;
    }

    private sealed record Content(IReadOnlyList<Column> Columns, ImmutableList<Datum[]> Rows);
}
