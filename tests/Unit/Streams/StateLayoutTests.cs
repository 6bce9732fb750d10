using System.Text.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;

namespace Millrace.Unit.Streams;

/// <summary>The second query of each pair stands for another release's plan of the first.</summary>
public sealed class StateLayoutTests
{
    [Theory]
    [InlineData("SELECT t.a FROM t JOIN t u ON t.a = u.b", "SELECT t.a FROM t LEFT JOIN t u ON t.a = u.b")]
    [InlineData("SELECT t.a FROM t JOIN t u ON t.a = u.b", "SELECT t.a FROM t JOIN t u ON t.b = u.a")]
    [InlineData("SELECT min(a) FROM t", "SELECT max(a) FROM t")]
    [InlineData("SELECT count(*) FROM t WHERE a > 1", "SELECT count(*) FROM t WHERE a > 2")]
    [InlineData("SELECT id, a FROM t", "SELECT id, b FROM t")]
    [InlineData("SELECT id FROM t ORDER BY a LIMIT 1", "SELECT id FROM t ORDER BY a DESC LIMIT 1")]
    [InlineData("SELECT sum(a) OVER (ORDER BY id) FROM t", "SELECT sum(a) OVER (ORDER BY id DESC) FROM t")]
    public void StateOfAnotherPlanWithTheSameShapeIsNotUsed(string query, string other)
    {
        var stored = JsonSerializer.Deserialize<StateLayout>(JsonSerializer.Serialize(LayoutOf(query)))!;
        Assert.Null(LayoutOf(query).ChangeSince(stored));
        Assert.NotNull(LayoutOf(other).ChangeSince(stored));
        var older = new StateLayout([.. stored.Tables.Select(table => table with { Version = 0 })]);
        Assert.Contains("encoding version 0", LayoutOf(query).ChangeSince(older)?.Reason, StringComparison.Ordinal);
    }

    private static StateLayout LayoutOf(string query)
    {
        var catalog = Parser
            .Parse($"CREATE TABLE t (id int PRIMARY KEY, a int, b int); CREATE MATERIALIZED VIEW v AS {query}")
            .Cast<CreateStatement>().Select(it => new CatalogEntry(it.Name.Text, it.Kind, it.Text, it.Name.Text))
            .Aggregate(Catalog.Empty, (all, entry) => all.With(entry.Name, entry));
        return StateLayout.Of(catalog.RelationOf(catalog.Entries["v"]).Plan!);
    }
}
