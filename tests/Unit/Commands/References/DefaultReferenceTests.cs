using System.Reflection;
using Millrace.Base.Config;
using Millrace.Commands.Config.Defaults;

namespace Millrace.Unit.Commands.References;

public sealed class DefaultReferenceTests
{
    private static readonly PropertyInfo[] Switches =
    [
        .. typeof(Compatibility).GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(it => it.PropertyType == typeof(bool) || it.Name == nameof(Compatibility.SettingDefaults)),
    ];

    [Fact]
    public void EachSwitchHasARowForExactlyTheReleasesThatChangeIt()
    {
        var changes =
            from pair in Compatibility.Columns.Zip(Compatibility.Columns.Skip(1))
            from property in Switches
            where !Equals(property.GetValue(pair.First), property.GetValue(pair.Second))
            select $"{pair.Second.Name} {property.Name}";

        Assert.Equal(changes.Order(), DefaultChanges.All.Select(it => $"{it.Release} {it.Switch}").Distinct().Order());
        Assert.Empty(Switches.Select(it => it.Name).Except(DefaultChanges.All.Select(it => it.Switch)));
    }

    [Fact]
    public void ThePageAboutUpgradingEndsWithTheTable()
    {
        var page = File.ReadAllText(Checkout.File("docs", "operate", "upgrade.md"));
        using var generated = new StringWriter();
        DefaultReference.Write(generated);

        Assert.True(
            page.EndsWith(generated.ToString(), StringComparison.Ordinal),
            "docs/operate/upgrade.md must end with what 'millrace config docs --defaults' prints: run ./dev docs");
    }
}
