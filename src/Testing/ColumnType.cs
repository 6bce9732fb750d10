using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Testing;

/// <summary>How a type of .NET is stored in PostgreSQL, and which value a capture makes of it.</summary>
/// <param name="SqlName">The column's type in SQL.</param>
/// <param name="Convert">Takes a value that is not null.</param>
internal sealed partial record ColumnType(string SqlName, Schema Schema, Func<object, Value> Convert)
{
    private const long NanosPerMicro = 1000;

    private static readonly Dictionary<Type, ColumnType> Scalars = new(
    [
        Scalar<bool>("boolean", Schema.Boolean, Value.Of),
        Scalar<short>("smallint", Schema.Int16, number => Value.Of(number)),
        Scalar<int>("integer", Schema.Int32, number => Value.Of(number)),
        Scalar<long>("bigint", Schema.Int64, Value.Of),
        Scalar<float>("real", Schema.Float, number => Float(number)),
        Scalar<double>("double precision", Schema.Double, number => Float(number)),
        Scalar<string>("text", Schema.String, Value.Of),
        Scalar<byte[]>("bytea", Schema.Bytes, bytes => Value.OfBytes(bytes)),
        Scalar<Guid>("uuid", Schema.String, id => Value.Of($"{id}")),
        Scalar<DateOnly>("date", TimeSchema("Date"),
            day => Value.Of(day.DayNumber - DateOnly.FromDateTime(DateTime.UnixEpoch).DayNumber)),
        Scalar<TimeOnly>("time", TimeSchema("MicroTime"), time => Value.Of(Micros(time.Ticks))),
        Scalar<DateTime>("timestamp", TimeSchema("MicroTimestamp"),
            time => Value.Of(Micros(time.Ticks) - Micros(DateTime.UnixEpoch.Ticks))),
        Scalar<DateTimeOffset>("timestamptz", Schema.String, time => Instant(time.UtcDateTime)),
        Scalar<TimeSpan>("interval", Schema.String, span => Value.Of(
            $"{new Interval(0, span.Days, Micros(span.Ticks % TimeSpan.TicksPerDay) * NanosPerMicro)}")),
    ]);

    /// <summary>The name and the labels of the enum of the column or of its elements; null if it has none.</summary>
    public (string Name, string[] Labels)? Enum { get; private init; }

    /// <summary>Returns null if no column has the type.</summary>
    /// <param name="declared">The type that the property's attribute Column names.</param>
    public static ColumnType? Of(Type type, string? declared)
    {
        var column = OfValues(Nullable.GetUnderlyingType(type) ?? type, declared?.TrimEnd('[', ']'));
        return declared is null || column is not { Enum: null } ? column : column with { SqlName = declared };
    }

    public Value ValueOf(object? value) => value is null ? default : Convert(value);

    private static ColumnType? OfValues(Type type, string? declared) => type switch
    {
        { IsEnum: true } => OfEnum(type),
        _ when type == typeof(decimal) => OfDecimal(declared ?? ""),
        _ when type == typeof(DateTime) && ZonedName().IsMatch(declared ?? "") =>
            new("timestamptz", Schema.String, time => Instant((DateTime)time)),
        _ when Scalars.TryGetValue(type, out var scalar) && declared is not ("json" or "jsonb") => scalar,
        _ when declared is "json" or "jsonb" || type == typeof(JsonElement) || type == typeof(JsonDocument)
            || type.IsAssignableTo(typeof(JsonNode)) => new("jsonb", Schema.String.Named("io.debezium.data.Json"),
                document => Value.Of(document as string ?? JsonSerializer.Serialize(document))),
        _ when ElementOf(type) is { } element && Of(element, declared) is { } item => item with
        {
            SqlName = $"{item.SqlName}[]",
            Schema = Schema.ArrayOf(item.Schema),
            Convert = items => Value.OfItems([.. ((IEnumerable)items).Cast<object?>().Select(item.ValueOf)]),
        },
        _ => null,
    };

    private static Type? ElementOf(Type type) => type.GetInterfaces().Append(type)
        .FirstOrDefault(it => it.IsGenericType && it.GetGenericTypeDefinition() == typeof(IEnumerable<>))
        ?.GenericTypeArguments[0];

    private static ColumnType OfEnum(Type type)
    {
        var name = JsonNamingPolicy.SnakeCaseLower.ConvertName(type.Name);
        return new($"\"{name}\"", Schema.String, member => Value.Of(LabelOf(member)))
        {
            Enum = (name, [.. System.Enum.GetValues(type).Cast<object>().Select(LabelOf).Distinct()]),
        };

        string LabelOf(object member) => JsonSerializer.SerializeToElement(member, type, RowType.Options).GetString()!;
    }

    /// <summary>A column with a scale rounds its values to that, and writes all those digits.</summary>
    private static ColumnType OfDecimal(string declared)
    {
        var format = Scale().Match(declared) is { Success: true } match ? $"F0{match.Groups["scale"].Value}" : null;
        return new("numeric", Schema.String,
            number => Value.Of(((decimal)number).ToString(format, CultureInfo.InvariantCulture)));
    }

    private static KeyValuePair<Type, ColumnType> Scalar<T>(string name, Schema schema, Func<T, Value> convert) =>
        new(typeof(T), new(name, schema, value => convert((T)value)));

    private static Schema TimeSchema(string name) => Schema.Int64.Named($"io.debezium.time.{name}");

    private static Value Float(IFormattable number)
    {
        var json = new JsonOutput();
        JavaNumber.Write(Encoding.ASCII.GetBytes(number.ToString("R", CultureInfo.InvariantCulture)), json);
        return Value.OfJson(json.ToArray());
    }

    private static long Micros(long ticks) => ticks / TimeSpan.TicksPerMicrosecond;

    private static Value Instant(DateTime time) => Value.Of((time.Kind == DateTimeKind.Local
        ? time.ToUniversalTime() : time).ToString(RowJson.InstantFormat, CultureInfo.InvariantCulture));

    [GeneratedRegex(@"\( *\d+ *(, *(?<scale>\d+) *)?\)")]
    private static partial Regex Scale();

    [GeneratedRegex("^timestamptz|with time zone", RegexOptions.IgnoreCase)]
    private static partial Regex ZonedName();
}
