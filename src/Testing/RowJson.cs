using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Millrace.Testing;

/// <summary>Writes .NET's values as <c>--events json</c> writes the corresponding types of PostgreSQL.</summary>
internal static class RowJson
{
    public const string InstantFormat = "yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'";

    /// <summary>JavaScript rounds larger integers, so they are strings.</summary>
    private const long MaxExactInteger = (1L << 53) - 1;

    private static readonly JsonSerializerOptions Unescaped =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly JsonSerializerOptions OfColumns = new()
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Converters =
        {
            new ValueWriter<decimal>(number => Text(number)),
            new ValueWriter<long>(Integer),
            new ValueWriter<TimeOnly>(time => Text(time, "HH:mm:ss.FFFFFF")),
            new ValueWriter<DateTimeOffset>(time => Text(time.UtcDateTime, InstantFormat)),
        },
    };

    /// <exception cref="ArgumentException">The row is no object.</exception>
    public static JsonObject Of(object row) => JsonSerializer.SerializeToNode(row, OfColumns) as JsonObject
        ?? throw new ArgumentException("A row must be an object with a property for each column.", nameof(row));

    public static byte[] BytesOf(JsonObject json) => JsonSerializer.SerializeToUtf8Bytes(json, Unescaped);

    private static JsonValue Text(IFormattable value, string? format = null) =>
        JsonValue.Create(value.ToString(format, CultureInfo.InvariantCulture));

    private static JsonValue Integer(long number) =>
        number is > MaxExactInteger or < -MaxExactInteger ? Text(number) : JsonValue.Create(number);

    private sealed class ValueWriter<T>(Func<T, JsonValue> convert) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("Rows are only written.");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            convert(value).WriteTo(writer);
    }
}
