using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// The casts and overloads compute in UTC. In another zone, most become the same call on the local time, which can
/// also be exported to Flink. In UTC nothing is replaced, so such plans stay as they are.
/// </summary>
public static partial class Functions
{
    internal const string ZoneSuffix = "_in_zone";

    internal static bool IsZoned(Expr expr) => expr.Descendants.Any(it => it.Kind == ExprKind.Call
        && (it.Name == "timezone" || it.Name.EndsWith(ZoneSuffix, StringComparison.Ordinal)));

    /// <summary>Returns a cast in the zone of the query; null if that of UTC has the same result.</summary>
    internal static Expr? ZonedCast(Expr value, SqlType to, Func<Datum, Datum> inUtc)
    {
        var from = value.Type;
        if (from.HasInstant == to.HasInstant || HasOwnOffset() || Meaning.Current.Zone() is not { IsUtc: false } zone)
            return null;
        if (from.Kind == TypeKind.TimestampTz && to.Kind != TypeKind.Text)
            return LocalIn(zone, value).Cast(to);
        if (from.Kind is TypeKind.Date or TypeKind.Timestamp)
            return InstantIn(zone, value.Widen(SqlType.Timestamp)).Cast(to);
        var convert = In(zone);
        return CallIn(zone, "cast", to, [value], a => convert(a[0]));

        Func<Datum, Datum> In(SqlTimeZone it) => Casts.Find(from.In(it), to.In(it))!;

        bool HasOwnOffset() => value is { Kind: ExprKind.Literal, Type.Kind: TypeKind.Unknown, Value: var text }
            && (text.IsNull || Datum.Compare(inUtc(text), InOtherZone(text)) == 0);

        Datum InOtherZone(Datum text)
        {
            try
            {
                return In(SqlTimeZone.Fixed(Times.Hour))(text);
            }
            catch (SqlException)
            {
                return default; // It is in the first hour of the year 1.
            }
        }
    }

    /// <summary>A type whose instants are written and read in the zone of the query.</summary>
    private static SqlType InZone(SqlType type) => type.HasInstant ? type.In(Meaning.Current.Zone()) : type;

    private static Expr? ZonedJson(Expr value) =>
        value.Type.HasInstant && Meaning.Current.Zone() is { IsUtc: false } zone && value.Type.In(zone) is var type
            ? CallIn(zone, "to_jsonb", SqlType.Json, [value], a => ToJsonb(a[0], type)) : null;

    /// <summary>Returns the call of an overload in the zone of the query; null if it needs no change.</summary>
    private static Expr? Zoned(string name, Expr[] args)
    {
        if (name == "to_char" && IsInstant(args[0]) && MayShowZone(args[1]))
            return Meaning.Current.Zone() is var shown && (!shown.IsUtc || shown.PeriodAt(0).Abbreviation != "UTC")
                ? FormattedIn(shown, args) : null;
        return ZonedForm(name, args) is { } bind && Meaning.Current.Zone() is { IsUtc: false } zone ? bind(zone) : null;
    }

    private static Func<SqlTimeZone, Expr>? ZonedForm(string name, Expr[] args)
    {
        return (name, args) switch
        {
            ("date_trunc" or "timezone", [var how, { Type.Kind: TypeKind.Date } date]) =>
                _ => Call(name, how, date.Cast(SqlType.TimestampTz)),
            ("make_timestamptz", { Length: 6 }) => zone => InstantIn(zone, Call("make_timestamp", args)),
            ("to_timestamp", [_, _]) => zone => PreparedIn(zone, name, SqlType.TimestampTz, args, DateScanner.Prepare,
                (pattern, text) => Scanned(pattern, text, zone)),
            _ when !Array.Exists(args, IsInstant) => null,
            ("+", [{ Type.Kind: TypeKind.Interval } by, var time]) => ZonedForm(name, [time, by]),
            ("+" or "-", [_, { Type.Kind: TypeKind.Interval } by]) => by switch
            {
                { Kind: ExprKind.Literal, Value.Interval: { Months: 0, Days: 0 } } => null,
                { Kind: ExprKind.Literal, Value.Interval: { Months: 0, Micros: 0 } } => ThroughLocal,
                _ => zone => CallIn(zone, name == "+" ? "plus" : "minus", SqlType.TimestampTz, args,
                    a => MovedIn(zone, a[0], a[1].Interval, name == "+" ? 1 : -1)),
            },
            ("add_months", _) => ThroughLocal,
            ("date_trunc", [var unit, var time]) => UnitOf(unit) switch
            {
                <= TimeUnit.Second => null,
                >= TimeUnit.Day => ThroughLocal,
                _ => zone => PreparedIn(zone, name, SqlType.TimestampTz, [time, unit], TimeUnits.Parse,
                    (it, a) => Datum.Of(TimeFields.Truncate(it, a.Long, zone))),
            },
            ("extract" or "date_part", [var unit, _]) => UnitOf(unit) switch
            {
                TimeUnit.Epoch => null,
                null or TimeUnit.Timezone => zone => FieldIn(zone, name, args),
                _ => OfLocal,
            },
            ("age" or "to_char" or "date_format" or "year" or "month" or "hour" or "minute" or "second", _) => OfLocal,
            ("generate_series", [_, _, { Kind: ExprKind.Literal, Value.Interval: { Months: 0, Days: 0 } }]) => null,
            ("generate_series", _) => zone => CallIn(zone, name, SqlType.ArrayOf(SqlType.TimestampTz), args,
                a => Series(a[0], a[1], Math.Sign(a[2].Long), it => MovedIn(zone, it, a[2].Interval, 1))),
            _ => null,
        };

        Expr OfLocal(SqlTimeZone zone) =>
            Call(name, Array.ConvertAll(args, arg => IsInstant(arg) ? LocalIn(zone, arg) : arg));

        Expr ThroughLocal(SqlTimeZone zone) => InstantIn(zone, OfLocal(zone));
    }

    private static bool IsInstant(Expr value) => value.Type.Kind == TypeKind.TimestampTz;

    /// <summary>Returns null unless it is a constant.</summary>
    private static TimeUnit? UnitOf(Expr name) => name.Value.IsNull ? null : TimeUnits.Find(name.Value.Text);

    private static bool MayShowZone(Expr pattern) => pattern.Value.IsNull
        || new DatePattern(pattern.Value.Text).Parts.Exists(part => part.Field is "OF" or ['T', 'Z', ..]);

    private static Expr LocalIn(SqlTimeZone zone, Expr instant) =>
        AtZone(zone, SqlType.Timestamp, instant, zone.LocalOf);

    private static Expr InstantIn(SqlTimeZone zone, Expr local) =>
        AtZone(zone, SqlType.TimestampTz, local, zone.InstantOf);

    /// <summary>The name is not read again, because AT TIME ZONE takes CET for an abbreviation.</summary>
    private static Expr AtZone(SqlTimeZone zone, SqlType type, Expr time, Func<long, long> convert) =>
        Expr.Call("timezone", type, [TextOf(zone.Name), time], all => Strict(a => Datum.Of(convert(a.Long)))(all[1..]));

    private static Expr CallIn(
        SqlTimeZone zone, string name, SqlType type, Expr[] args, Func<Datum[], Datum> function) =>
        Expr.Call(name + ZoneSuffix, type, [.. args, TextOf(zone.Name)], all => Strict(all, function));

    private static Expr PreparedIn<T>(SqlTimeZone zone, string name, SqlType type, Expr[] args,
        Func<string, T> prepare, Func<T, Datum, Datum> function) => Expr.Call(name + ZoneSuffix, type,
        [.. args, TextOf(zone.Name)], Prepared(name, args[0].Type, type, prepare, function).Compiler);

    private static Expr FormattedIn(SqlTimeZone zone, Expr[] args) => PreparedIn(zone, "to_char", SqlType.Text, args,
        text => new DatePattern(text), (pattern, a) => Datum.Of(pattern.Format(a.Long, zone)));

    private static Expr FieldIn(SqlTimeZone zone, string name, Expr[] args) =>
        CallIn(zone, "extract", SqlType.Numeric, args, a => TimeFields.OfInstant(a[0].Text, a[1].Long, zone))
            .Cast(name == "extract" ? SqlType.Numeric : SqlType.Double);

    /// <summary>Months and then days keep the local time of day. The rest is a length.</summary>
    private static Datum MovedIn(SqlTimeZone zone, Datum time, SqlInterval by, long sign)
    {
        var moved = time.Long;
        if (by.Months != 0)
            moved = zone.InstantOf(Times.AddMonths(zone.LocalOf(moved), sign * by.Months));
        if (by.Days != 0)
            moved = zone.InstantOf(Times.Add(zone.LocalOf(moved), (Int128)sign * by.Days * Times.Day));
        return Datum.Of(Times.Add(moved, (Int128)sign * by.Micros));
    }
}
