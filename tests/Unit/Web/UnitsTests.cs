using Millrace.Web.Formatting;

namespace Millrace.Unit.Web;

public sealed class UnitsTests
{
    [Theory]
    [InlineData("retention.ms", "604800000", "7 d")]
    [InlineData("retention.ms", "-1", "no limit")]
    [InlineData("flush.ms", "9223372036854775807", "no limit")]
    [InlineData("segment.bytes", "1073741824", "1.0 GiB")]
    [InlineData("compression.gzip.level", "-1", null)]
    [InlineData("local.retention.ms", "-2", null)]
    public void ASettingsNumberHasAMeaning(string name, string value, string? meaning) =>
        Assert.Equal(meaning, Units.OfSetting(name, value));

    [Theory]
    [InlineData(0, "0 records/s")]
    [InlineData(4.12, "4.1 records/s")]
    [InlineData(1234.5, "1,234 records/s")]
    public void ARateSaysWhatOf(double rate, string text) => Assert.Equal(text, Units.RecordsPerSecond(rate));
}
