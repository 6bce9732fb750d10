using Millrace.Protocol.Wire;

namespace Millrace.Core.Model;

/// <summary>The source of randomness, injected so that tests can be deterministic.</summary>
internal interface IRandomness
{
    /// <summary>A new unique ID whose text form does not begin with a dash.</summary>
    Uuid NewUuid();
}
