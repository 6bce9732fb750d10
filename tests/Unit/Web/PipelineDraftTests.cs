using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Web.Ui.Pipelines;

namespace Millrace.Unit.Web;

public sealed class PipelineDraftTests
{
    private static readonly CatalogTable[] Listed =
        [.. "a.orders a.log_1 a.log_2 b.orders b.users".Split(' ').Select(name => new CatalogTable(name, name, null))];

    [Fact]
    public void AfterAnyClicksThePipelineCopiesTheTickedTablesAndKeepsItsMasks()
    {
        var random = new Random(1);
        string[] names = ["orders", "a.orders", "a.*", "log_*", "B.USERS"];
        for (var round = 0; round < 300; round++)
        {
            var stored = new PipelineDefinition(new(""), new(""))
            {
                Tables = Some(),
                Exclude = Some(),
                Mask = ["b.users.x"],
            };
            var draft = new PipelineDraft(stored) { Listed = Listed };
            for (var click = 0; click < round % 6; click++)
            {
                var (table, isTicked) = (Listed[random.Next(Listed.Length)], random.Next(2) == 0);
                var others = Listed.Except([table]).Where(draft.Copies).ToList();
                draft.Choose([table], isTicked);
                if (random.Next(3) == 0)
                    draft.TakesNewTables = !draft.TakesNewTables;
                Assert.Equal(isTicked && !draft.Exclude.HasByPattern(table.Name), draft.Copies(table));
                Assert.Equal(others, Listed.Except([table]).Where(draft.Copies));
            }

            if (draft is { TakesNewTables: false, Tables.Names.Count: 0 })
            {
                Assert.Throws<ConnectorException>(() => draft.AddTo(new()));
                continue;
            }

            var wanted = stored.With(draft.AddTo(new()));
            var selection = new TableSelection(new Dictionary<string, string>
            {
                [TableSelection.TablesProperty] = TableSelection.OfTables(wanted.Tables, wanted.Exclude),
            });
            Assert.Equal(Listed.Where(draft.Copies), Listed.Where(table => selection.Includes(table.Name)));
            Assert.Equal(stored.Mask, wanted.Mask);
        }

        string[] Some() => [.. names.Where(_ => random.Next(4) == 0)];
    }

    [Fact]
    public void TheFormShowsStoredModesAndRequestsOnlyTheChangedOnesOfCopiedTables()
    {
        var tables = Listed.Select(it => new JournalTable(it.FullName, it.Name[..1], it.Name[2..], it.Name)).ToList();
        var history = new RuleOptions(new() { Mode = ["a.orders=history"] }).Apply([], tables);
        var draft = new PipelineDraft(new PipelineDefinition(new(""), new("")) { Rules = history }) { Listed = Listed };
        Assert.Equal("history", draft.Modes["a.orders"]);

        draft.Modes["b.orders"] = draft.Modes["b.users"] = "soft-delete";
        draft.Modes["a.log_1"] = "";
        draft.Choose(Listed.Where(it => it.Name == "b.users"), isCopied: false);
        var request = draft.AddTo(new());

        Assert.Equal("b.orders=soft-delete", Assert.Single(request.Mode));
        Assert.Equal(["a.orders history", "b.orders soft-delete"],
            new RuleOptions(request).Apply(history, tables).Select(it => $"{it.Key} {it.Value.Mode}").Order());
    }

    [Fact]
    public void TheCommandsOfARemedyBecomeButtonsAndNoTextDoes()
    {
        var remedy = "do it, and run " + Remedy.Alter("shop", "--skip-migration", "0/1A-2")
            + ". Or run " + Remedy.Resync("shop", "a.b c") + ", and not 'millrace pipeline resume shop'";
        var finding = Finding.Wrong("code", "a.b c", "a row has 'millrace pipeline resync shop'", remedy);

        Assert.Collection(RemedyAction.Of(finding),
            skip => Assert.Contains("migration 0/1A-2.", skip.Consequence),
            copy => Assert.Contains("row of a.b*c is", copy.Consequence),
            accept => Assert.Contains("code:a.b*c", accept.Consequence));
    }
}
