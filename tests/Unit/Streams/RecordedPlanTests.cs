using System.Security.Cryptography;
using System.Text.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>
/// A view is planned again from its text at each start, so its plan and its state tables must stay as they were
/// recorded in Plans/. An entry there is a query, a line of dashes and the plan. To add one, write the query and run
/// the test with MILLRACE_RECORD_PLANS=1.
/// </summary>
public sealed class RecordedPlanTests
{
    private const string Separator = "\n----\n";

    private static readonly string Folder = Path.Combine(Checkout.Root, "tests", "Unit", "Streams", "Plans");

    [Theory]
    [InlineData("exact-rules.txt", CatalogEntry.ExactRules)]
    [InlineData("join-order-rules.txt", CatalogEntry.JoinOrderRules)]
    [InlineData("slice-rules.txt", CatalogEntry.SliceRules)]
    public void PlansAreAsRecorded(string file, int rules)
    {
        var catalog = Parser.Parse(File.ReadAllText(Path.Combine(Folder, "relations.sql"))).Cast<CreateStatement>()
            .Select(it => new CatalogEntry(it.Name.Text, it.Kind, it.Text, it.Name.Text) { Rules = rules })
            .Aggregate(Catalog.Empty, (all, entry) => all.With(entry.Name, entry));
        var path = Path.Combine(Folder, file);
        var recorded = File.ReadAllText(path).TrimEnd().Split("\n\n");
        var queries = recorded.Select(entry => entry.Split(Separator)[0]);

        var planned = queries.Select(query => query + Separator + Describe(query, catalog, rules)).ToList();

        if (Environment.GetEnvironmentVariable("MILLRACE_RECORD_PLANS") == "1")
            File.WriteAllText(path, string.Join("\n\n", planned) + "\n");
        var changed = recorded.Zip(planned).Where(pair => pair.First != pair.Second)
            .Select(pair => $"RECORDED\n{pair.First}\nNOW\n{pair.Second}").ToList();
        Assert.True(changed.Count == 0, $"{changed.Count} plans differ:\n{string.Join("\n\n", changed.Take(5))}");
    }

    private static string Describe(string query, Catalog catalog, int rules)
    {
        var view = new CatalogEntry("v", ObjectKind.MaterializedView, $"CREATE MATERIALIZED VIEW v AS {query}", "v")
        {
            Rules = rules,
        };
        try
        {
            var plan = catalog.With(view.Name, view).RelationOf(view).Plan!;
            var tables = StateLayout.Of(plan).Tables;
            var hash = Convert.ToHexStringLower(SHA256.HashData(JsonSerializer.SerializeToUtf8Bytes(tables)), 0, 8);
            var columns = string.Join(", ", plan.Columns.Select(column => $"{column.Name} {column.Type}"));
            var steps = string.Join('\n', Explain.Lines(plan));
            return $"{steps}\nColumns: {columns}\nTables: {tables.Count}, {hash}";
        }
        catch (SqlException e)
        {
            return e.Describe();
        }
    }
}
