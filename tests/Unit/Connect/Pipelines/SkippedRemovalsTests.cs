using Millrace.Pipelines.Targets;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class SkippedRemovalsTests
{
    [Theory]
    [InlineData("skipped.operations=none;delete.enabled=true", false)]
    [InlineData("skipped.operations=u, d", true)]
    [InlineData("truncate.enabled=False", true)]
    [InlineData("transforms=f;transforms.f.condition=value.op != 'd'", true)]
    [InlineData("transforms=f;transforms.f.condition=topic != 'shop'", false)]
    [InlineData("transforms=g;transforms.f.condition=value.op != 'd'", false)]
    [InlineData("transforms=u;transforms.u.delete.tombstone.handling.mode=drop", true)]
    [InlineData("transforms=u;transforms.u.delete.tombstone.handling.mode=rewrite", false)]
    [InlineData("transforms=u;transforms.u.delete.tombstone.handling.mode=rewrite;flattened.deletes=keep", true)]
    public void SettingsThatDropDeletesMakeAnArchive(string settings, bool isArchive)
    {
        var properties = settings.Split(';').Select(it => it.Split('=', 2)).ToDictionary(it => it[0], it => it[1]);

        Assert.Equal(isArchive, SkippedRemovals.AreIn(properties, properties));
    }
}
