using System.Text.Json;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Web.Erasing;

namespace Millrace.Unit.Web;

public sealed class ErasureStepTests
{
    [Fact]
    public void EachKindOfStepIsReadAsItWasStored()
    {
        var place = new ErasedPlace("topic", "t", ErasedPlace.Planned, "");
        var goal = new JournalPosition(Guid.Empty, 5, "{}");
        List<ErasureStep> steps =
        [
            new TopicStep(place, new TopicOrders("t", ["order"])),
            new JournalErasure(place, "c", goal),
            new ViewStep(place, "v", IsSource: true, new AwaitedReaders("c", [new("c", "s.t", "t")], goal, ["v"])),
            new VersionStep(place, "p", new("s.t", "s", "t", "t"), [new(["id"], [["1"]], ["id"], "_deleted", null)])
            {
                Capture = "c",
            },
        ];
        var json = JsonSerializer.Serialize(new StoredErasure("User:a", "::1", "1 keys of t", steps, [place]));

        var read = JsonSerializer.Deserialize<StoredErasure>(json)!;

        Assert.Equal(steps.Select(it => it.GetType()), read.Steps.Select(it => it.GetType()));
        Assert.Equal(json, JsonSerializer.Serialize(read));
    }

    [Fact]
    public void ATargetIsSearchedByPseudonymAndSource()
    {
        const string OfOpenSsl = "6826ef283b750a8985a15d4d7772ca8b9654ea1c2e7fb3568d4e7822b9cce529";
        var definition = new PipelineDefinition(new("from"), new("to")) { Pseudonym = ["t.mrn: hmac", "t.born: year"] };
        var plans = new TablePlans(
            new Dictionary<string, string> { [PipelineDefinition.Property] = definition.Encode() })
        {
            Key = new PseudonymKey("secret"u8.ToArray()),
        };
        var keys = new TargetKeys(plans, "east");

        var link = keys.LinkOf("public.t", new RowLink(["mrn", "n"], [RowEvent.IdOf(["p1", "2"])]))!;

        Assert.Equal("_source mrn n", string.Join(' ', link.Columns));
        Assert.Equal(RowEvent.IdOf(["east", OfOpenSsl, "2"]), Assert.Single(link.Ids));
        Assert.Null(keys.LinkOf("public.t", new RowLink(["born"], [])));
    }
}
