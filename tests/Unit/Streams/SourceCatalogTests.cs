using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Sources;
using Millrace.Streams.Syntax;

namespace Millrace.Unit.Streams;

/// <summary>The catalog that follows from the definitions of a source's tables.</summary>
public sealed class SourceCatalogTests
{
    private Catalog _catalog = WithSource(CatalogEntry.SourceRules);

    [Fact]
    public void AmongManyTablesOnlyAUsedColumnChangesAView()
    {
        var others = Enumerable.Range(0, 2000).Select(i => Table($"app.t{i}", "id")).ToList();
        Follow([Table("public.t", "id", "unused", "n"), .. others]);
        CatalogChanges.RequireFreePlace(_catalog, default);
        var view = Create("SELECT sum(n) FROM (TABLE t) every_column");
        var plan = _catalog.RelationOf(view).Plan;
        var fingerprint = _catalog.FingerprintOf(view);

        Follow([Table("public.t", "id", "unused", "n"), Table("app.more", "id"), .. others]);
        Assert.Same(plan, _catalog.RelationOf(view).Plan);
        Follow([Table("public.t", "id", null, "n", "added"), .. others]);
        Assert.Equal(fingerprint, _catalog.FingerprintOf(view));
        Follow([Table("public.t", "id", null, null, "n"), .. others]);
        Assert.Null(_catalog.RelationOf(view).Problem);
        Assert.NotEqual(fingerprint, _catalog.FingerprintOf(view));
    }

    [Theory]
    [InlineData("SELECT id FROM a WHERE n IN (SELECT n FROM b)")]
    [InlineData("SELECT y FROM b AS b (x, y)")]
    [InlineData("SELECT * FROM b")]
    public void NoOtherColumnTakesThePlaceOfADroppedOne(string query)
    {
        Follow(Table("public.a", "id", "n"), Table("public.b", "id", "n", "m"));
        var view = Create(query);
        Follow(Table("public.a", "id", "n"), Table("public.b", "id", null, "m", "later"));
        Assert.NotNull(_catalog.RelationOf(view).Problem);
        Assert.Contains(view, _catalog.DependentsOf("b"));
    }

    [Theory]
    [InlineData(CatalogEntry.SliceRules)]
    [InlineData(CatalogEntry.SourceRules)]
    public void ATableHasItsQualifiedAndItsReleasedName(int rules)
    {
        _catalog = WithSource(rules);
        Follow(Table("app.t", "id"), Table("public.t", "id"), Table("aaa.u", "id"), Table("app.u", "id"));
        Assert.Equal(["public.t", "app.t", "app.t", "app.u", "app.u", "aaa.u"],
            "t app.t app_t u app.u aaa_u".Split(' ').Select(name => _catalog.Find(name)?.CapturedTable));
        Assert.Single(SearchPaths.Differences(Create("TABLE t"), ["t"], _catalog));
        Assert.Empty(SearchPaths.Differences(Create("TABLE public.t"), ["t"], _catalog));
    }

    [Fact]
    public void ASinkNoticesThatItsTableHasAnotherTopic()
    {
        Follow(Table("public.a", "id"));
        var input = SinkInput.Of(_catalog.RelationOf(_catalog.Entries["a"]));
        Follow(Table("public.b", "id") with { Id = "public.a" });
        Assert.Equal("has the new topic s.public.b", input.DifferenceFrom(_catalog.RelationOf(_catalog.Entries["b"])));
    }

    private static Catalog WithSource(int rules) => Catalog.Empty.With("s", new("s", ObjectKind.Source, "", "s")
    {
        Rules = rules,
        Capture = new("s-source", []) { Facts = new("postgresql") { SearchPath = ["app", "public"] } },
    });

    /// <param name="columns">By their ids; null for one that was dropped.</param>
    private static CapturedTable Table(string name, params string?[] columns) => new(
        name, name.Split('.')[1], $"s.{name}",
        Schema.Struct(name, null, [.. columns.OfType<string>().Select(it => new Field(it, Schema.Int32))]), ["id"])
    {
        Id = name,
        Schema = name.Split('.')[0],
        Columns = [.. columns.OfType<string>().Select(it => new ColumnFacts(Array.IndexOf(columns, it), it, "int"))],
    };

    private void Follow(params CapturedTable[] tables)
    {
        var change = new SourceTables(_catalog, "s", tables) { AreStored = true }.Follow();
        Assert.Empty(change.Problems);
        _catalog = change.Catalog;
    }

    private CatalogEntry Create(string query)
    {
        var view = new CatalogEntry("v", ObjectKind.MaterializedView, $"CREATE MATERIALIZED VIEW v AS {query}", "v")
        {
            Rules = CatalogEntry.SourceRules,
            Source = "s",
            Generation = _catalog.Generation,
        };
        Assert.Null(_catalog.RelationOf(view).Problem);
        view = view with { Result = ViewResult.Of(_catalog.RelationOf(view)) };
        _catalog = _catalog.With(view.Name, view);
        return view;
    }
}
