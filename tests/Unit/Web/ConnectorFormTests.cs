using Millrace.Configuration;
using Millrace.Web.Ui.Connectors;

namespace Millrace.Unit.Web;

public sealed class ConnectorFormTests
{
    [Fact]
    public void EachWizardGivesPropertiesThatItsSourceAccepts() => Assert.All(
        WizardSource.All.Where(source => Plugins.All.Named(source.Class) is not null), source =>
        {
            var form = new ConnectorForm(source) { Name = "shop", Database = "shop", Host = "db", User = "u" };
            form.Tables.Add("shop.orders");
            var config = Plugins.All.Validate(form.Properties());
            Assert.Empty(config.Ignored);
            Assert.Equal("shop.orders", config.All[$"{source.Table}.include.list"]);
            Assert.Equal(["db"], Plugins.All.Of(config.Given).Hosts(config));
        });
}
