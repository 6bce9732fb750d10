namespace Millrace.Pipelines.Core;

/// <summary>A pipeline's source, which tells it from a pipeline of the same name on another server.</summary>
/// <param name="Address">Its URL without the login.</param>
/// <param name="Identity">The same under any address; null if it is not known.</param>
internal sealed record SourceName(string Address, string? Identity)
{
    /// <summary>Whether the product and the database's name are the same.</summary>
    public bool IsNamedLike(SourceName other) =>
        Address.Split(':')[0] == other.Address.Split(':')[0] && Address.Split('/')[^1] == other.Address.Split('/')[^1];
}
