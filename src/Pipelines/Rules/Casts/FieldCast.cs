using System.Globalization;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Casts;

/// <summary>One column's cast to a type that each analytic target has. It is exact or refused. Immutable.</summary>
/// <param name="To">The field's schema after the cast.</param>
internal sealed record FieldCast(ColumnCast Cast, Schema From, Schema To)
{
    public const string Possible = "cast a number, a time or a text to text; or a number or a text to boolean, int, "
        + "bigint, double, or decimal(P,S) with up to 38 digits. A key keeps its type";

    private const int MaxDigits = 38;

    /// <summary>Returns null if the type is not known, or cannot be made of the field's.</summary>
    public static FieldCast? Of(ColumnCast cast, Schema from)
    {
        var to = cast.Type is null ? from : SchemaOf(CastType.Of(cast.Type), from.Logical);
        return to is null ? null
            : new(cast, from, to with { Optional = from.Optional || cast.DropsNotNull, Default = null });
    }

    /// <exception cref="FormatException">The value needs a loss that is not allowed.</exception>
    public Value Apply(Value value, Loss allowed)
    {
        if (value.IsNull || value.IsUnchanged)
            return value;
        value = CastFunctions.Apply(Cast.Function, From.Logical, value);
        if (value.IsNull && !To.Optional)
            throw new FormatException("the cast gives NULL, but keeps NOT NULL");
        return value.IsNull || Cast.Type is null ? value : Convert(value, allowed);
    }

    private static Schema? SchemaOf(CastType type, DataType from)
    {
        var mayBeNumber = from.IsNumeric || from.Kind is LogicalKind.String or LogicalKind.Boolean;
        var hasText = mayBeNumber || from.IsTemporal || from.Kind is LogicalKind.Uuid or LogicalKind.Json;
        var sizes = Array.ConvertAll(type.Sizes?.Split(',') ?? [], it => int.Parse(it, CultureInfo.InvariantCulture));
        return (type.Name, sizes) switch
        {
            ("text", []) when hasText => Schema.String,
            _ when !mayBeNumber || type.IsUnsigned => null,
            ("boolean", []) => Schema.Boolean,
            ("int", []) => Schema.Int32,
            ("bigint", []) => Schema.Int64,
            ("double", []) => Schema.Double,
            ("decimal", [> 0 and <= MaxDigits and var digits, var scale]) when scale <= digits =>
                LogicalTypes.Decimal(scale, digits),
            _ => null,
        };
    }

    private Value Convert(Value value, Loss allowed)
    {
        var type = To.Logical;
        if (type.Kind == LogicalKind.String)
            return Value.Of(value.Verbatim ?? From.Logical.Text(value));
        Fit.Require(From.Logical, value, type, allowed & Loss.Rounding);
        if (type.Kind == LogicalKind.Boolean)
            return Value.Of(value.ToString() is ['t' or 'T' or '1', ..]);
        var number = value.Kind == DataKind.Boolean ? new ExactNumber(value.AsBoolean ? 1 : 0, 0)
            : From.Logical.ReadNumber(value);
        return type.Kind switch
        {
            LogicalKind.Integer => Value.Of((long)number.At(0)),
            LogicalKind.Float => Value.OfDouble(number.ToDouble()),
            _ => Value.OfBytes(number.At(type.Scale ?? 0).ToByteArray(isBigEndian: true)),
        };
    }
}
