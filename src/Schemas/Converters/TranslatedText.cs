using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Reads a value back from the text or JSON that a database without its type has got for it. This is the inverse of
/// <see cref="Logical.Text"/>. Scalars keep that form, which the accessors of <see cref="DataType"/> read. Pure.
/// </summary>
internal static partial class TranslatedText
{
    /// <summary>Whether a column of text has the values of a type as that type's own literals, and not as JSON.
    /// </summary>
    public static bool IsLiteral(Schema former, DataType column) => column.Kind != LogicalKind.Json
        && former is { Fields: not null, Logical.Kind: not LogicalKind.Struct };

    /// <param name="former">The schema that the value had. An array's gets the dimensions of this value.</param>
    /// <exception cref="FormatException">No value of that schema has this text.</exception>
    public static (Schema Schema, Value Value) Read(Schema former, Value text)
    {
        if (former is { Items: null, Fields: null })
            return (former, ScalarOf(former.Logical, text));
        Value json;
        try
        {
            json = Value.OfJson(text.Utf8);
        }
        catch (JsonException)
        {
            return (former, Value.OfVerbatim(text.Utf8)); // JSON has no form for it, as for an array's own bounds.
        }
        var schema = former.Logical.Kind == LogicalKind.Array ? ArrayFor(former, json) : former;
        return json.IsNull ? throw Mismatch("null") : (schema, Typed(schema, json));
    }

    private static Value ScalarOf(DataType type, Value text) => type.Kind switch
    {
        LogicalKind.Interval when IntervalInWords().Match($"{text}") is { Success: true } words =>
            Value.Of(IntervalOf(words).ToString()),
        _ when type.IsTemporal && ZeroDate().IsMatch($"{text}") => Value.OfVerbatim(text.Utf8),
        _ => text,
    };

    private static Interval IntervalOf(Match words)
    {
        var nanos = ((Int128)Part("hours") * 3600 + Part("minutes") * 60 + Part("seconds")) * Temporal.NanosPerSecond;
        if (words.Groups["clock"] is { Success: true } clock)
            nanos += DataType.Of(null).ReadInterval(Value.Of(clock.Value)).Nanos;
        return new(Part("years") * 12 + Part("months"), Part("weeks") * 7 + Part("days"), nanos);

        long Part(string name) =>
            words.Groups[name] is { Success: true } part ? long.Parse(part.Value, CultureInfo.InvariantCulture) : 0;
    }

    private static Schema ArrayFor(Schema array, Value json)
    {
        var element = array;
        while (element is { Logical.Kind: LogicalKind.Array, Items: { } items })
            element = items;
        var isNested = element.Items is null
            && json is { Kind: DataKind.Array, Items: [{ Kind: DataKind.Array }, ..] };
        return Schema.ArrayOf(isNested ? ArrayFor(element, json.Items[0]) : element);
    }

    private static Value Typed(Schema schema, Value json) => json.Kind switch
    {
        DataKind.Null => json,
        DataKind.Array when schema.Items is { } item => Value.OfItems([.. json.Items.Select(it => Typed(item, it))]),
        DataKind.Map when schema.Fields is not null => Value.Of(StructOf(schema, json)),
        _ => IsFormOf(schema, json.Kind) ? json : throw Mismatch($"a value of type {schema.Logical} in another form"),
    };

    /// <summary>NaN and the infinities are strings.</summary>
    private static bool IsFormOf(Schema schema, DataKind kind) => schema.Logical.Kind switch
    {
        LogicalKind.Boolean => kind == DataKind.Boolean,
        LogicalKind.Integer or LogicalKind.Duration => kind == DataKind.Integer,
        LogicalKind.Float or LogicalKind.Decimal => kind is DataKind.Integer or DataKind.Number or DataKind.String,
        LogicalKind.Map => kind == DataKind.Map,
        _ => kind == DataKind.String && schema is { Items: null, Fields: null },
    };

    private static Struct StructOf(Schema schema, Value json)
    {
        var fields = schema.Fields ?? [];
        var values = new Value[fields.Count];
        foreach (var (name, member) in json.Entries)
        {
            var at = schema.IndexOf($"{name}");
            values[at < 0 ? throw Mismatch("a member that the type lacks") : at] = Typed(fields[at].Schema, member);
        }
        return new Struct(schema, values);
    }

    private static FormatException Mismatch(string found) => new($"the JSON has {found}");

    /// <summary>As PostgreSQL prints an interval, and as its applications write one.</summary>
    [GeneratedRegex("""
        \A(?=[-+0-9]+\ )((?<years>[-+]?[0-9]{1,9})\ years?\ ?)?((?<months>[-+]?[0-9]{1,9})\ mon(th)?s?\ ?)?
        ((?<weeks>[-+]?[0-9]{1,9})\ weeks?\ ?)?((?<days>[-+]?[0-9]{1,9})\ days?\ ?)?
        ((?<clock>[-+]?[0-9]+:[0-9:.]+)|((?<hours>[-+]?[0-9]{1,9})\ hours?\ ?)?
        ((?<minutes>[-+]?[0-9]{1,9})\ min(ute)?s?\ ?)?((?<seconds>[-+]?[0-9]{1,9})\ sec(ond)?s?)?)\z
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex IntervalInWords();

    [GeneratedRegex(@"\A([0-9]{4}-00-[0-9]{2}|[0-9]{4}-[0-9]{2}-00)( |\z)")]
    private static partial Regex ZeroDate();
}
