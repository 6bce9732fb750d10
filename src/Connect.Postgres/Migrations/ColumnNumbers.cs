using Millrace.Connect.Postgres.Tables;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Migrations;

/// <summary>
/// Finds the numbers of a Relation message's columns when the catalog has changed again since. The message lists them
/// in the order of their numbers, and it has every column that the table had before and still has. Among the orders
/// that allow this, the one with the most equal names and types is taken. Pure.
/// </summary>
internal static class ColumnNumbers
{
    private const int Impossible = int.MinValue / 2;

    /// <param name="earlier">The table before the message; null if it is new.</param>
    /// <param name="later">The table in the catalog; null if it is dropped.</param>
    public static int[] Of(IReadOnlyList<RelationColumn> sent, TrackedTable? earlier, TrackedTable? later)
    {
        var last = earlier?.LastNumber ?? 0;
        List<int> numbers =
        [
            .. (earlier?.State.Columns ?? []).Select(column => column.Id)
                .Concat(Enumerable.Range(last + 1, Math.Max(later?.LastNumber - last ?? 0, 0) + sent.Count))
                .Where(number => (later?.State.Find(number) ?? earlier?.State.Find(number))?.Generated is null),
        ];
        var known = numbers.ConvertAll(number => new[] { earlier?.State.Find(number), later?.State.Find(number) });

        // best[i][j] is the score of the columns from i on, given the numbers from j on.
        var best = Enumerable.Range(0, sent.Count + 1).Select(_ => new int[numbers.Count + 1]).ToArray();
        for (var i = sent.Count; i >= 0; i--)
        {
            best[i][numbers.Count] = i == sent.Count ? 0 : Impossible;
            for (var j = numbers.Count - 1; j >= 0; j--)
                best[i][j] = Math.Max(i < sent.Count ? Taken(i, j) : Impossible, Passed(i, j));
        }
        var found = new int[sent.Count];
        for (var (i, j) = (0, 0); i < sent.Count; j++)
        {
            if (Taken(i, j) >= Passed(i, j))
                found[i++] = numbers[j];
        }
        return found;

        int Taken(int i, int j) => best[i + 1][j + 1] + known[j].Max(it => Likeness(sent[i], it));

        // Leaving out a column that must be there costs more than any likeness can make up for.
        int Passed(int i, int j) => best[i][j + 1] - (known[j] is [not null, not null] ? sent.Count * 8 : 0);
    }

    private static int Likeness(RelationColumn sent, ColumnDefinition? known) =>
        (sent.Name == known?.Name ? 4 : 0) + (sent.TypeOid == known?.Catalog.TypeOid ? 1 : 0);
}
