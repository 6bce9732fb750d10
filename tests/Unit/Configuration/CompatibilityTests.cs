using Millrace.Base.Config;

namespace Millrace.Unit.Configuration;

public sealed class CompatibilityTests
{
    private static readonly string[] Settings = ["0.3", "0.5", "0.6", "current", "0.7"];

    [Fact]
    public void RaisingTheSettingChangesNoObjectsDefaults()
    {
        foreach (var (atCreation, place) in Settings.Select((name, place) => (Find(name), place)))
        {
            foreach (var chosen in new[] { null, "0.3", "0.5", "0.6", "0.7" })
            {
                var stored = atCreation.NameToStore(chosen);
                var expected = chosen ?? atCreation.Column.Name;
                foreach (var later in Settings[place..])
                    Assert.Equal(expected, Find(later).OfObject(stored).Column.Name);
            }
        }
    }

    [Theory]
    [InlineData("0.3", "0.3")]
    [InlineData("0.5", "0.5")]
    [InlineData("current", "0.6")]
    [InlineData("0.7", "0.6")]
    public void AnObjectOfAnEarlierReleaseFollowsTheServerUpTo06(string setting, string expected) =>
        Assert.Equal(expected, Find(setting).OfObject(stored: null).Column.Name);

    [Fact]
    public void WithoutTheSettingAnObjectStoresNothingThatRelease060Lacks() =>
        Assert.Null(Compatibility.Current.NameToStore(chosen: null));

    private static Compatibility Find(string name) => Assert.IsType<Compatibility>(Compatibility.Find(name));
}
