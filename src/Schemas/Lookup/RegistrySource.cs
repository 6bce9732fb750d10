namespace Millrace.Schemas.Lookup;

/// <summary>Where a component outside a connector finds its schema registry.</summary>
/// <param name="Settings">The settings of Confluent's clients. Their schema.registry.url comes first.</param>
/// <param name="Own">Opens the server's own registry; null if there is none.</param>
public sealed record RegistrySource(IReadOnlyDictionary<string, string> Settings, Func<ISchemaRegistry>? Own = null)
{
    public static RegistrySource None { get; } = new(new Dictionary<string, string>());

    /// <summary>Returns null if there is no registry.</summary>
    /// <exception cref="RegistryException">A setting is invalid.</exception>
    public ISchemaRegistry? Open() => SchemaRegistries.Open(Settings, Own);

    /// <summary>Omits the settings, which may have a password.</summary>
    public override string ToString() => nameof(RegistrySource);
}
