using Millrace.Schemas.Tables;

namespace Millrace.Unit.Schemas;

/// <summary>
/// A table is its name and its columns, whose ids are their places. COLUMN>TABLE.COLUMN has a foreign key,
/// COLUMN=OTHER is computed in events, COLUMN~OTHER is a remembered generated column, and COLUMN# is counted.
/// ^TABLE is a parent table, and @TABLE a partition.
/// </summary>
public sealed class LeakSearchTests
{
    [Theory]
    [InlineData("people.card", "people card | claims holder>people.card", "Referring claims.holder")]
    [InlineData("people.card claims.holder", "people card | claims holder>people.card", "")]
    [InlineData("people.name", "people card name | claims holder>people.card", "")]
    [InlineData("people.card", "claims holder>people.card", "Referring claims.holder")]
    [InlineData("people.card", "people card boss>people.card", "Referring people.boss")]
    [InlineData("a.x", "c z>b.y | b y>a.x | a x", "Referring b.y, Referring c.z")]
    [InlineData("a.x b.y", "a x | b y>a.x | c z>b.y", "Referring c.z")]
    [InlineData("a.x", "a x>b.y | b y>a.x", "Referring b.y")]
    [InlineData("b.y", "a x | b y>a.x | c z>b.y | d w>a.x", "Referring c.z, SharesKey a.x, SharesKey d.w")]
    [InlineData("c.z", "a x | b y>a.x | c z>b.y", "SharesKey b.y, SharesKey a.x")]
    [InlineData("b.y", "b y>a.x | d w>a.x", "SharesKey d.w")]
    [InlineData("b.y", "a id# | b y>a.id | d w>a.id", "")]
    [InlineData("a.id", "a id# | b y>a.id", "Referring b.y")]
    [InlineData("people.card", "people card | kids card age ^people", "Inherited kids.card")]
    [InlineData("kids.card", "people card | kids card ^people", "")]
    [InlineData("people.card", "kids card ^people | toys owner>kids.card", "Inherited kids.card, Referring toys.owner")]
    [InlineData("old.card", "events id card @old", "Inherited events.card")]
    [InlineData("events.card", "events id card @old", "")]
    public void ALinkIsFollowed(string hidden, string tables, string expected) =>
        Assert.Equal(expected, TextOf(SearchFor(hidden).Linked([.. tables.Split(" | ").Select(TableOf)])));

    [Theory]
    [InlineData("Computed", "t.a", "t a b", "t a b=a c", "Computed t.b")]
    [InlineData("Computed", "t.a t.b", "t a b", "t a b=a", "")]
    [InlineData("Renamed", "t.a", "t a b", "t c b", "Renamed t.c")]
    [InlineData("Renamed", "t.a", "t a b", "t b a", "Renamed t.b")]
    [InlineData("Renamed", "t.a", "t a b", "u a b", "Renamed u.a")]
    [InlineData("Renamed", "t.a t.c", "t a b", "t c b", "")]
    [InlineData("Renamed", "t.a", "t a b~a", "t a b", "Computed t.b")]
    [InlineData("Renamed", "t.a", "t a b~a", "t a b~a", "")]
    [InlineData("Renamed", "t.a", "t a ab b~ab", "t a ab b", "")]
    [InlineData("MaybeRenamed", "t.b", "t a b", "t d c a", "MaybeRenamed t.c, MaybeRenamed t.d")]
    [InlineData("MaybeRenamed", "t.b t.c", "t a b", "t a c d", "")]
    [InlineData("MaybeRenamed", "t.b", "t a b", "t a b c", "")]
    [InlineData("Copied", "t.b", "t a b", "u a b c", "Copied u.b")]
    [InlineData("Copied", "t.b", "t a b", "u b", "Copied u.b")]
    [InlineData("Copied", "t.b", "t a b", "u b c", "")]
    [InlineData("Copied", "t.b u.b", "t a b", "u a b", "")]
    public void AChangeIsSearched(string method, string hidden, string before, string after, string expected)
    {
        var (search, old, now) = (SearchFor(hidden), TableOf(before), TableOf(after));

        Assert.Equal(expected, TextOf(method switch
        {
            "Computed" => search.Computed(now),
            "Renamed" => search.Renamed(old, now),
            "MaybeRenamed" => search.MaybeRenamed(old, now),
            _ => search.Copied(old, now),
        }));
    }

    [Fact]
    public void AChainNamesItsHiddenColumn() => Assert.All(
        SearchFor("a.x").Linked([TableOf("b y>a.x"), TableOf("c z>b.y")]), it => Assert.Equal("s.a.x", it.SecretName));

    private static LeakSearch SearchFor(string hidden) =>
        new((table, column) => hidden.Split(' ').Contains($"{table.Name}.{column}"));

    private static string TextOf(IEnumerable<Leak> leaks) =>
        string.Join(", ", leaks.Select(leak => $"{leak.Kind} {leak.Table.Name}.{leak.Column.Name}"));

    private static TableDefinition TableOf(string text)
    {
        var words = text.Split(' ');
        var declared = words.Skip(1).Where(word => char.IsLetter(word[0])).ToList();
        var names = declared.ConvertAll(word => word.Split('>', '=', '~', '#')[0]);
        return new TableDefinition("s", words[0], [.. declared.Select(ColumnOf)], [])
        {
            Parts = [.. declared.Select(ForeignKeyOf).OfType<PartDefinition>()],
            Ancestors = [.. Relatives('^')],
            Partitions = [.. Relatives('@').Select(name => new PartDefinition(name, "TABLE", name, ""))],
        };

        IEnumerable<string> Relatives(char sign) => words.Where(it => it[0] == sign).Select(it => $"s.{it[1..]}");

        ColumnDefinition ColumnOf(string word, int place) => new(place + 1, names[place], "text")
        {
            Uses = word.Split('=') is [_, var used] ? [names.IndexOf(used) + 1] : null,
            Generated = word.Split('~') is [_, var input] ? $"GENERATED ALWAYS AS (lower({input})) STORED" : null,
            IsCounted = word.EndsWith('#'),
        };

        static PartDefinition? ForeignKeyOf(string word, int place) => word.Split('>', '.') is [_, var table, var key]
            ? new(word, "CONSTRAINT", word, "") { Columns = [place + 1], Parent = new("s", table, [key], "") } : null;
    }
}
