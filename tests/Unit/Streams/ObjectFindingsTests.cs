using Millrace.Streams.Catalogs;
using Millrace.Streams.Operators;
using Millrace.Streams.Queries;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;

namespace Millrace.Unit.Streams;

/// <summary>The findings that a view's counters give.</summary>
public sealed class ObjectFindingsTests
{
    [Theory]
    [InlineData(-1, null)]
    [InlineData(1, "type_differs")]
    public void RetractedJsonTextsOfAnEarlierReleaseAreNoFinding(int jsonTexts, string? code)
    {
        var stream = new CatalogEntry("s", ObjectKind.Stream, "CREATE STREAM s (id int) WITH (format = 'json')", "s");
        var entry = new CatalogEntry(
            "v", ObjectKind.MaterializedView, "CREATE MATERIALIZED VIEW v AS SELECT id FROM s", "v");
        var view = Catalog.Empty.With("s", stream).With("v", entry).RelationOf(entry);
        using var store = StateStore.Temporary(Path.GetTempPath(), new StateLimits());
        var context = new OperatorContext(store, _ => { }, TestContext.Current.CancellationToken);

        var found = ObjectFindings.OfRun(view, context.StaleRows, context.Failures, jsonTexts, feed: null);

        Assert.Equal(code, found?.Single().Name);
    }
}
