using Millrace.Connect.Config;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Definitions;

/// <summary>What a definition keeps of a database's URL: all but its secrets.</summary>
/// <param name="Address">The URL without its login and parameters.</param>
internal sealed record KnownDatabase(string Address)
{
    /// <summary>Null for a pipeline that was created without a definition. Its parameters are unknown, too.</summary>
    public string? User { get; init; }

    public IReadOnlyDictionary<string, string> Parameters { get; init; } = new Dictionary<string, string>();

    /// <summary>The same under any address; null if the product has none, or has not said it.</summary>
    public string? Identity { get; init; }

    /// <summary>The database's name, if that precedes the schemas in the full names of a source's tables.</summary>
    public string? Qualifier { get; init; }

    public static KnownDatabase Of(DatabaseUrl url) => new($"{url}")
    {
        User = url.User,
        Qualifier = url.Scheme is SourceScheme { NamesDatabase: true } ? url.Database : null,
        Parameters = Secrets.Hide(url.Query.GroupBy(it => it.Key).ToDictionary(it => it.Key, it => it.Last().Value)),
    };

    public bool HasUrlOf(KnownDatabase other) => Address == other.Address && User == other.User
        && Parameters.Count == other.Parameters.Count && !Parameters.Except(other.Parameters).Any();
}
