using Millrace.Pipelines.Products;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>Snowflake as a pipeline's target. The password is the user's private key.</summary>
public sealed class SnowflakeScheme() : TargetScheme("snowflake")
{
    internal override UrlForm Form =>
        new("USER@HOST/DATABASE/SCHEMA", 443) { Path = "[^/]+/[^/]+", Tls = null, Others = OtherParameters.OfSink };

    internal override IReadOnlyList<string> PasswordProperties => ["snowflake.private.key"];

    internal override int? MaxDigits => 38;

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => new()
    {
        ["snowflake.url.name"] = $"{url.Server}",
        ["snowflake.user.name"] = url.User,
        ["snowflake.private.key"] = url.Password,
        ["snowflake.database.name"] = url.Database.Split('/')[0],
        ["snowflake.schema.name"] = url.Database.Split('/')[1],
    };

    internal override IEnumerable<Finding> CaveatsFor(SourceScheme source) =>
    [
        new("target_appends", "Snowflake gets a row for each change, and not the tables' present rows",
            "derive those with a dynamic table or a MERGE task"),
    ];
}
