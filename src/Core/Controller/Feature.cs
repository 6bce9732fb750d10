namespace Millrace.Core.Controller;

/// <summary>
/// A cluster feature (KIP-584) and the range of levels that Millrace supports. Unsupported features are not reported to
/// clients, even if the metadata has them.
/// </summary>
internal sealed record Feature(string Name, short Lowest, short Highest)
{
    /// <summary>The supported features, ordered by name.</summary>
    public static IReadOnlyList<Feature> Supported { get; } =
    [
        new("eligible.leader.replicas.version", 0, 1),
        new("group.version", 0, 1),
        new("kraft.version", 0, 1),
        new(FeaturesImage.MetadataVersion, 7, 33),
        new("share.version", 0, 2),
        new("streams.version", 0, 1),
        new("transaction.version", 0, 2),
    ];

    public static Feature? Find(string name) => Supported.FirstOrDefault(feature => feature.Name == name);
}
