using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Testing;
using Millrace.Testing.Sql;
using PublicApiGenerator;

namespace Millrace.Unit.Testing;

/// <summary>
/// Users' tests are compiled against Millrace.Testing, the two enums that its methods take, and Millrace.Testing.Sql.
/// A line of the record may be added, with MILLRACE_WRITE_API=1, but never changed or removed.
/// </summary>
public sealed class PublicApiTests
{
    [Fact]
    public void TheApiIsTheRecordedOne()
    {
        var options = new ApiGeneratorOptions { IncludeAssemblyAttributes = false };
        var api = typeof(MillraceBroker).Assembly.GeneratePublicApi(options) + "\n"
            + new[] { typeof(ApiKey), typeof(ErrorCode) }.GeneratePublicApi(options) + "\n"
            + typeof(MillraceSql).Assembly.GeneratePublicApi(new() { IncludeAssemblyAttributes = false }) + "\n";
        var record = Checkout.File("tests", "Unit", "Testing", "PublicApi.txt");
        Assert.Empty(File.ReadAllLines(record).Except(api.Split('\n')));
        if (Environment.GetEnvironmentVariable("MILLRACE_WRITE_API") is not null)
            File.WriteAllText(record, api);
        Assert.Equal(File.ReadAllText(record), api);
    }
}
