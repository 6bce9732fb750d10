using Millrace.Core.Controller;

namespace Millrace.Unit.Core.Controller;

public sealed class PortableNamesTests
{
    [Theory]
    [InlineData("Orders", "collides with 'orders'")]
    [InlineData("__CONSUMER_OFFSETS", "collides with '__consumer_offsets'")]
    [InlineData("aux.public.orders", "Windows reserves 'aux'")]
    [InlineData("Com1.x", "Windows reserves 'Com1'")]
    public void ANameWithoutADirectoryOfItsOwnIsRefused(string name, string reason) =>
        Assert.Contains(reason, PortableNames.WhatIsWrong(name, ["orders"])?.Message);

    [Theory]
    [InlineData("__consumer_offsets")]
    [InlineData("aux")] // Its directory is aux-0.
    [InlineData("auxiliary.orders")]
    public void OtherNamesAreAccepted(string name) => Assert.Null(PortableNames.WhatIsWrong(name, ["orders"]));
}
