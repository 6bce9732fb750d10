using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Millrace.Streams.Values;

namespace Millrace.Testing.Sql;

/// <summary>Reads the JSON of SQL's rows into a test's classes.</summary>
internal static class ResultRows
{
    private static readonly JsonSerializerOptions Options = new(RowType.Options)
    {
        PropertyNameCaseInsensitive = true,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        TypeInfoResolver = RowType.Options.TypeInfoResolver!.WithAddedModifier(RefuseOtherColumns),
        Converters =
        {
            new TextReader<DateTime>(
                text => DateTime.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind)),
            new TextReader<DateTimeOffset>(text => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture)),
            new TextReader<TimeSpan>(text => SqlText.Parse(text, SqlType.Interval).Interval.FixedLength is { } micros
                ? TimeSpan.FromMicroseconds(micros) : throw new FormatException("It has months.")),
        },
    };

    public static TRow Read<TRow>(byte[] json) => JsonSerializer.Deserialize<TRow>(json, Options)!;

    /// <summary>A misspelt property would otherwise keep its default.</summary>
    private static void RefuseOtherColumns(JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.Object && !type.Properties.Any(property => property.IsExtensionData))
            type.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
    }

    private sealed class TextReader<T>(Func<string, T> parse) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            try
            {
                return parse(reader.GetString()!);
            }
            catch (Exception e) when (e is FormatException or SqlException)
            {
                throw new JsonException($"A {typeof(T).Name} cannot hold {reader.GetString()}. Use a string.", e);
            }
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            throw new NotSupportedException("Rows are only read.");
    }
}
