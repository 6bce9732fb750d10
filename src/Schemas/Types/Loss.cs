namespace Millrace.Schemas.Types;

/// <summary>What a conversion would change about a value.</summary>
[Flags]
public enum Loss
{
    None = 0,

    /// <summary>Digits of a number or of a second are dropped.</summary>
    Rounding = 1,

    /// <summary>A timestamp loses its time of day.</summary>
    Truncation = 2,

    /// <summary>An offset other than UTC is dropped.</summary>
    TimeZone = 4,

    /// <summary>The type does not tell the encoding of text, the format of a date, or the unit of a number.</summary>
    Guess = 8,

    /// <summary>An infinite time becomes a finite one.</summary>
    Infinity = 16,

    /// <summary>The value is too large or too long. No setting allows this.</summary>
    Overflow = 32,

    /// <summary>The value is of another kind. No setting allows this.</summary>
    Mismatch = 64,
}

/// <summary>A value that a target's type cannot hold exactly. The message omits the value, which may be secret.
/// </summary>
public sealed class ConversionException(DataType from, DataType to, Loss loss, string? fieldName = null)
    : FormatException($"a value of type {from} does not fit type {to}: {Reason(loss, from, to)}")
{
    /// <summary>The losses that were not allowed.</summary>
    public Loss Loss { get; } = loss;

    /// <summary>The field that has the value, if the caller knows it.</summary>
    public string? Field { get; } = fieldName;

    private static string Reason(Loss loss, DataType from, DataType to) => loss switch
    {
        >= Loss.Mismatch => "it is no value of that type",
        >= Loss.Overflow => to.Length is null ? "it is out of range" : "it is too long",
        >= Loss.Infinity => "it is infinite",
        >= Loss.Guess when from.KeepsKind => "it would become a value of another type",
        >= Loss.Guess when to.Kind == LogicalKind.Bytes => "its type does not tell whether it is Base64, hex or text",
        >= Loss.Guess when from.IsNumeric => "it is a number without a logical type, so its unit is unknown",
        >= Loss.Guess => to.IsTemporal ? "it is not in ISO 8601" : "its format is unknown",
        >= Loss.TimeZone => "it would lose its offset from UTC",
        >= Loss.Truncation => "it would lose its time of day",
        _ => "it would be rounded",
    };
}
