using Millrace.Protocol.Records;
using Millrace.Schemas.Validation;
using Millrace.Web.Subjects;

namespace Millrace.Commands.Server;

/// <summary>Connects a broker's schema validation with its server's registry, which starts after the broker.</summary>
internal sealed class SchemaValidation
{
    private volatile RegistryHost? _registry;

    public void Use(RegistryHost registry) => _registry = registry;

    /// <summary>Runs at the first record of a topic with schema validation, so other servers load nothing.</summary>
    public IRecordValidator NewValidator() => new RecordValidator(() => _registry?.Open(null));
}
