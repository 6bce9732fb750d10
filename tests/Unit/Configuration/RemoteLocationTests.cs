using Millrace.Base.Config;
using Millrace.Tiering;

namespace Millrace.Unit.Configuration;

public sealed class RemoteLocationTests
{
    [Theory]
    [InlineData("S3://lake", "s3://lake", "", "s3.bucket.name", "lake")]
    [InlineData("s3://lake/a/b/?aws.access.key.id=i&aws.secret.access.key=x+y/z=%26", "s3://lake/a/b", "a/b/",
        "aws.secret.access.key", "x+y/z=&")]
    [InlineData("azure://lake/a?azblob.account.name=n&azblob.sas.token=sv=1&sig=a%2Bb", "azure://lake/a", "a/",
        "azblob.sas.token", "sv=1&sig=a%2Bb")]
    public void A_query_has_the_properties_of_a_sink(string url, string shown, string prefix, string name, string value)
    {
        var location = RemoteLocation.Parse(url);

        Assert.Equal((shown, prefix), (location.Url, location.Prefix));
        Assert.Equal(value, location.TextOf(new ConfigDefinition(name, ConfigType.String, "", "")));
    }

    [Theory]
    [InlineData("S3://lake/a/?store.url=https://Store.example.org:443/", true)]
    [InlineData("s3://lake/a?store.url=https://store.example.org:9000", false)]
    [InlineData("s3://lake/b?store.url=https://store.example.org", false)]
    public void A_place_does_not_depend_on_its_spelling(string url, bool isSame)
    {
        var original = RemoteLocation.Parse("s3://lake/a?store.url=https://store.example.org");

        Assert.Equal(isSame, RemoteLocation.Parse(url).Place == original.Place);
    }

    [Theory]
    [InlineData("s3://pond/b at https://store.example.org", true)]
    [InlineData("s3://pond/b at https://other.example.org", false)]
    [InlineData("s3://pond/b", false)]
    [InlineData("file:///mnt/archive", false)]
    [InlineData("elsewhere", false)]
    public void A_login_is_used_only_for_places_at_its_endpoint(string place, bool isUsed)
    {
        var copy = RemoteLocation.Parse(
            "s3://lake/a?store.url=https://store.example.org&aws.access.key.id=i&aws.secret.access.key=x%26y");

        var secret = copy.Beside(place)?.TextOf(new("aws.secret.access.key", ConfigType.String, "", ""));

        Assert.Equal(isUsed ? "x&y" : null, secret);
    }

    [Theory]
    [InlineData("https://lake.example.org/logs", "must be s3://")]
    [InlineData("s3://", "must be s3://")]
    [InlineData("file://archive", "absolute path")]
    [InlineData("s3://id:hunter2@lake", "follow a '?'")]
    [InlineData("s3://lake/../other", "each folder")]
    [InlineData("s3://lake?aws.secret.access.key=hunter2", "must be given together")]
    [InlineData("s3://lake?aws.access.key.id=i&aws.secret.access.key=a&hunter2=", "part 3 of the query")]
    [InlineData("s3://lake?region=eu-west-1", "one of the names s3.region")]
    [InlineData("s3://lake?s3.region=a&s3.region=b", "s3.region is given twice")]
    [InlineData("s3://lake?store.url=http://id:hunter2@127.0.0.1", "without a user")]
    [InlineData("azure://lake?azblob.account.key=hunter2", "must give azblob.account.name")]
    [InlineData("gs://lake?store.url=http://127.0.0.1", "go only to Google")]
    public void A_mistake_is_named_without_the_secret(string url, string problem)
    {
        var message = Assert.Throws<FormatException>(() => RemoteLocation.Parse(url)).Message;

        Assert.Contains(problem, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "needs remote.log.storage.url")]
    [InlineData("azure://lake?azblob.account.key=hunter2", "must give azblob.account.name")]
    [InlineData("file:///srv/data/archive\nlog.dirs=/srv/data/", "inside the data directory")]
    [InlineData("s3://lake?store.url=http://127.0.0.1\nsecurity.profile=strict", "store is reached without TLS")]
    public void A_server_refuses_a_store_that_it_cannot_use(string url, string problem)
    {
        using var folder = new SettingsFolder();
        var message = folder.Refusal(
            () => folder.Server($"remote.log.storage.system.enable=true\nremote.log.storage.url={url}"));

        Assert.Contains(problem, message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_store_that_is_not_enabled_is_reported()
    {
        using var folder = new SettingsFolder();
        var settings = folder.Server("remote.log.storage.url=file:///srv/archive");

        Assert.Null(settings.Remote);
        Assert.Contains("no effect without", folder.Notices(settings), StringComparison.Ordinal);
    }
}
