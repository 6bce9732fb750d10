using Millrace.Connect.Cdc;

namespace Millrace.Connect.MySql.Types;

/// <summary>The properties that decide how MySQL's values are represented.</summary>
internal sealed record TypeModes(ValueModes Values)
{
    /// <summary>Whether BIGINT UNSIGNED is a Decimal instead of an int64 that wraps around.</summary>
    public bool IsUnsignedPrecise { get; init; }

    /// <summary>Whether the years 0 to 99 become 1970 to 2069.</summary>
    public bool AdjustsYears { get; init; } = true;

    /// <summary>Whether a value that its event type cannot hold is an error instead of null.</summary>
    public bool FailsOnLoss { get; init; }
}
