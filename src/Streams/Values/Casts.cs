using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Millrace.Streams.Values;

/// <summary>PostgreSQL's conversions between types. The functions take and return values that are not NULL.</summary>
public static class Casts
{
    /// <summary>The microseconds in the last digit of a timestamp, by its precision.</summary>
    private static ReadOnlySpan<long> LastDigits => [1_000_000, 100_000, 10_000, 1000, 100, 10];

    /// <summary>Whether a value converts without being asked to.</summary>
    public static bool IsImplicit(SqlType from, SqlType to) => from.Kind == TypeKind.Unknown
        || (from.Kind == to.Kind && from.Fields.Count == to.Fields.Count
            && (from.Element is null || IsImplicit(from.Element, to.Element!))
            && from.Fields.Zip(to.Fields).All(pair => IsImplicit(pair.First.Type, pair.Second.Type)))
        || (from.Kind < to.Kind && ((from.IsNumber && to.IsNumber) || (from.Kind >= TypeKind.Date && to.IsTimestamp)));

    /// <summary>Returns null if there is no such conversion.</summary>
    public static Func<Datum, Datum>? Find(SqlType from, SqlType to)
    {
        if (from.Kind is TypeKind.Text or TypeKind.Unknown && (to.Kind != TypeKind.Text || to.Labels is not null))
            return value => SqlText.Parse(value.Bytes, to);
        if (to is { Kind: TypeKind.Text, Labels: null })
        {
            Func<Datum, Datum> text = from.Kind switch
            {
                TypeKind.Text when from.IsPadded && !to.IsPadded => Unpadded,
                TypeKind.Text => value => value,
                TypeKind.Boolean => value => Datum.Of(value.IsTrue ? "true"u8 : "false"u8),
                _ => value => Datum.Of(SqlText.Format(value, from)),
            };
            return to.Precision is not { } length ? text
                : value => Fit(Datum.Of(string.Concat(text(value).Text.EnumerateRunes().Take(length))), to);
        }
        if (from.Zone is { } origin && to.Zone is null && Find(SqlType.Timestamp, to) is { } ofLocal)
            return value => ofLocal(Datum.Of(origin.LocalOf(value.Long)));
        if (to.Zone is { } zone && from.Kind is TypeKind.Date or TypeKind.Timestamp
            && Find(from, SqlType.Timestamp) is { } local)
            return value => Fit(Datum.Of(zone.InstantOf(local(value).Long)), to);
        return Unfitted(from, to) is { } convert ? value => Fit(convert(value), to) : null;
    }

    /// <summary>Rounds a value to its type's scale, and checks its range or length.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Datum Fit(Datum value, SqlType type) =>
        type is { Precision: null, Kind: not (TypeKind.SmallInt or TypeKind.Integer or TypeKind.Real) }
            || (type.Kind == TypeKind.Integer && value.Long == (int)value.Long) ? value : FitToLimits(value, type);

    private static Datum FitToLimits(Datum value, SqlType type)
    {
        switch (type.Kind)
        {
            case TypeKind.SmallInt when value.Long != (short)value.Long:
            case TypeKind.Integer when value.Long != (int)value.Long:
            case TypeKind.Real when double.IsFinite(value.Double) && !float.IsFinite((float)value.Double):
                throw OutOfRange(type);
            case TypeKind.Real when !value.IsNull:
                return Datum.Of((double)(float)value.Double);
            case TypeKind.Numeric when type.Precision is { } precision && !value.IsNull:
                var number = value.Numeric.Round(type.Scale ?? 0);
                return BigInteger.Abs(number.Unscaled) < Numeric.Power(precision) ? Datum.Of(number)
                    : throw OutOfRange(type);
            case TypeKind.Text when type is { IsPadded: true, Precision: { } width } && !value.IsNull:
                var text = Unpadded(value).Text;
                var missing = width - text.EnumerateRunes().Count();
                return missing >= 0 ? Datum.Of(text + new string(' ', missing))
                    : throw new SqlException(SqlState.StringTooLong, $"value too long for type {type}");
            case TypeKind.Text when type.Precision is { } length && !value.IsNull && value.Bytes.Length > length
                && value.Text.EnumerateRunes().Count() > length:
                throw new SqlException(SqlState.StringTooLong, $"value too long for type {type}");
            case TypeKind.Timestamp or TypeKind.TimestampTz when type.Precision is < 6 and var digits && !value.IsNull:
                var unit = LastDigits[digits];
                return !Times.IsFinite(value.Long) ? value
                    : Datum.Of(Times.Checked(Times.Floor(value.Long + (unit / 2), unit)));
            case TypeKind.Interval when type.Precision is < 6 and var digits && !value.IsNull:
                var span = value.Interval;
                var rounded = span.Micros + ((Int128)Math.Sign(span.Micros) * LastDigits[digits] / 2);
                return Datum.Of(SqlInterval.Of(span.Months, span.Days, rounded - (rounded % LastDigits[digits])));
            default:
                return value;
        }
    }

    internal static Datum Unpadded(Datum text) => Datum.Of(text.Bytes.TrimEnd((byte)' '));

    internal static SqlException OutOfRange(SqlType type) => new(SqlState.OutOfRange, $"{type} out of range");

    private static Datum FromJson(Datum json, SqlType to)
    {
        try
        {
            return JsonValues.Read(json.Bytes, to);
        }
        catch (SqlException e) when (e.State == SqlState.InvalidText && (to.IsNumber || to.Kind == TypeKind.Boolean))
        {
            throw new SqlException(
                SqlState.InvalidParameter, $"cannot cast jsonb {Jsonb.TypeOf(json)} to type {to}", cause: e);
        }
    }

    private static Func<Datum, Datum>? Unfitted(SqlType from, SqlType to) => (from.Kind, to.Kind) switch
    {
        (TypeKind.Array, TypeKind.Array) => Find(from.Element!, to.Element!) is { } each
            ? value => Datum.Of(Array.ConvertAll(value.Items, item => item.IsNull ? item : each(item))) : null,
        (TypeKind.Struct, TypeKind.Struct) => from.Fields.Count == to.Fields.Count
            && from.Fields.Zip(to.Fields, (a, b) => Find(a.Type, b.Type)).ToArray() is var all && !all.Contains(null)
            ? value => Datum.Of([.. value.Items.Select((item, i) => item.IsNull ? item : all[i]!(item))]) : null,
        (TypeKind.Map, TypeKind.Map) => value => JsonValues.Read(JsonValues.ToJson(value, from).Bytes, to),
        _ when from.Kind == to.Kind || (from.IsInteger && to.IsInteger) || (from.IsFloat && to.IsFloat)
            || (from.IsTimestamp && to.IsTimestamp) => value => value,
        (TypeKind.Boolean, TypeKind.Integer) => value => value,
        (TypeKind.Time, TypeKind.Interval) => value => Datum.Of(new SqlInterval(0, 0, value.Long)),
        (TypeKind.Interval, TypeKind.Time) => value =>
            Datum.Of(((value.Interval.Micros % Times.Day) + Times.Day) % Times.Day),
        (TypeKind.Integer, TypeKind.Boolean) => value => Datum.Of(value.Long != 0),
        (_, TypeKind.Numeric) when from.IsInteger => value => Datum.OfScaled(value.Long, 0),
        (_, TypeKind.Numeric) when from.IsFloat => value => Datum.Of(Numeric.Of(double.Parse(
            value.Double.ToString(from.Kind == TypeKind.Real ? "G6" : "G15", CultureInfo.InvariantCulture),
            CultureInfo.InvariantCulture))),
        (TypeKind.Numeric, _) when to.IsFloat => value => Datum.Of(value.Numeric.ToDouble()),
        (TypeKind.Numeric, _) when to.IsInteger => value => value.Numeric.Round(0).Unscaled is var whole
            && whole >= long.MinValue && whole <= long.MaxValue ? Datum.Of((long)whole) : throw OutOfRange(to),
        _ when from.IsInteger && to.IsFloat => value => Datum.Of((double)value.Long),
        _ when from.IsFloat && to.IsInteger => value => Math.Round(value.Double) is var whole
            && whole >= long.MinValue && whole < long.MaxValue ? Datum.Of((long)whole) : throw OutOfRange(to),
        (TypeKind.Date, _) when to.IsTimestamp => value => Datum.Of(Times.StartOf(value.Long)),
        (_, TypeKind.Date) when from.IsTimestamp => value => Datum.Of(Times.DateOf(value.Long)),
        (_, TypeKind.Time) when from.IsTimestamp =>
            value => Times.IsFinite(value.Long) ? Datum.Of(value.Long - Times.Floor(value.Long, Times.Day)) : default,
        (TypeKind.Json, _) when to.IsInteger && Find(SqlType.Numeric, to) is { } round => value =>
            Numeric.TryParse(value.Text, out var number) ? round(Datum.Of(number)) : FromJson(value, to),
        (TypeKind.Json, _) => value => FromJson(value, to),
        _ => null,
    };
}
