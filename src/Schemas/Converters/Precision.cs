using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>Refuses the numbers that have more digits than a decimal, float or double can hold.</summary>
internal static class Precision
{
    /// <summary>A larger precision is not checked, because its limit would be costly to compute.</summary>
    private const int MaxDigits = 1000;

    /// <summary>Returns a value that already has the schema's type, or throws a <see cref="FormatException"/>.
    /// </summary>
    public static Value Checked(Schema schema, Value value)
    {
        var type = schema.Logical;
        if (type.Kind == LogicalKind.Float && Fit.Check(DataType.Of(null), value, type) != Loss.None)
            throw new FormatException($"the number has more digits than a {schema.Type}");
        return type is { IsUnscaledBytes: true, Precision: > 0 and <= MaxDigits }
            && Fit.Check(type, value, type) != Loss.None
            ? throw new FormatException($"the decimal has more digits than its schema's precision of {type.Precision}")
            : value;
    }
}
