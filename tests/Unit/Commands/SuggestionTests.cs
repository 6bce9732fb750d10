using Millrace.Base.Config;

namespace Millrace.Unit.Commands;

public sealed class SuggestionTests
{
    private static readonly string[] Known = ["shop", "shop.public.orders", "eu.public.orders", "shop.public.items"];

    [Theory]
    [InlineData("shp", " Did you mean shop?")]
    [InlineData("SHOP", " Did you mean shop?")]
    [InlineData("items", " Did you mean shop.public.items?")]
    [InlineData("public.items", " Did you mean shop.public.items?")]
    [InlineData("ordrs", " Did you mean eu.public.orders or shop.public.orders?")]
    [InlineData("shop", "")]
    [InlineData("ab", "")]
    [InlineData("payments", "")]
    [InlineData("", "")]
    public void OnlyASimilarNameIsSuggested(string name, string hint) =>
        Assert.Equal(hint, NearestName.Hint(name, Known));
}
