using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>Gives the text that a column of a type parses for a value.</summary>
internal delegate string? TextOf(Schema schema, Value value, DataType to);

/// <summary>Makes the text for a column of an old database from what the new database has for its value. Pure.
/// </summary>
/// <param name="from">The type of the new database's values.</param>
/// <param name="to">The old column's type.</param>
/// <param name="former">See <see cref="ColumnOrigin.Former"/>.</param>
internal sealed class FormerValues(DataType from, DataType to, Schema? former, TextOf textOf)
{
    /// <summary>False if the column takes the values as they are.</summary>
    public bool AreConverted => to.Subtype == "set" || from.Kind == LogicalKind.Interval
        || (former is not null && from.Kind is LogicalKind.String or LogicalKind.Json
            && !TranslatedText.IsLiteral(former, from));

    /// <summary>That of the results. All but times are text, because an array's schema depends on its value.</summary>
    public Schema Schema => to.IsTemporal ? former ?? Schema.String : Schema.String;

    /// <exception cref="FormatException">The column cannot hold the value.</exception>
    public Value Of(Value value)
    {
        if (to.Subtype == "set")
            return Value.Of(MembersOf(value));
        if (from.Kind == LogicalKind.Interval)
            return Value.Of(ClockOf(from.ReadInterval(value)));
        var (schema, typed) = TranslatedText.Read(former!, value);
        if (to.Kind == LogicalKind.Geometry && !Shapes.HasOwnCoordinates(typed.Struct))
            throw new FormatException("the point's x and y are not those of its wkb");
        return to.IsTemporal ? typed : Value.Of(textOf(schema, typed, to));
    }

    private string ClockOf(Interval interval)
    {
        if (interval is not { Months: 0, Days: 0 })
            throw new FormatException($"type {to} has no months or days. Give the interval in hours");
        var (seconds, nanos) = Int128.DivRem(interval.Nanos, Temporal.NanosPerSecond);
        if (nanos < 0)
            (seconds, nanos) = (seconds - 1, nanos + Temporal.NanosPerSecond);
        return new Temporal(LogicalKind.Time, (long)seconds, (int)nanos, null).ToString();
    }

    /// <summary>A set has each label once, and in the order of its declaration.</summary>
    private string MembersOf(Value value)
    {
        var members = value.Kind == DataKind.Array ? value.Items.Select(item => item.Text).ToList()
            : value.Utf8.IsEmpty ? [] : [.. $"{value}".Split(',')];
        var last = -1;
        foreach (var label in members.Select(it => it?.Replace("'", "''", StringComparison.Ordinal)))
        {
            var place = label is null ? -1 : $"{to}".IndexOf($"'{label}'", last + 1, StringComparison.Ordinal);
            last = place >= 0 ? place
                : throw new FormatException($"type {to} has only these labels, each once and in this order");
        }
        return string.Join(',', members);
    }
}
