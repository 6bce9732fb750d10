namespace Millrace.Integration.Docs;

public sealed partial class PageTests
{
    [Fact]
    public Task OperateFile() => FollowWithPostgres("operate/file",
        async postgres =>
        {
            await MakeShop(postgres);
            await postgres.SqlAsync("postgres", "CREATE DATABASE copy");
        },
        before: $"""
            export MILLRACE_HTTP_URL={Http} SHOP_PASSWORD=secret
            echo config.providers.env.param.allowlist.pattern=SHOP_PASSWORD > server.properties
            """,
        server: "--config server.properties");
}
