using System.Text;
using Millrace.Connect.Config;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Cdc;

/// <summary>The *.handling.mode and related properties that decide how values are represented.</summary>
internal record ValueModes
{
    public DecimalMode Decimal { get; init; } = DecimalMode.Precise;

    public TimeMode Time { get; init; } = TimeMode.Adaptive;

    public BinaryMode Binary { get; init; } = BinaryMode.Bytes;

    /// <summary>Whether event.profile=exact replaces the forms that lose part of a value.</summary>
    public bool IsExact { get; init; }

    /// <summary>The placeholder for unchanged large values that the database does not send.</summary>
    public byte[] Placeholder { get; init; } = "__debezium_unavailable_value"u8.ToArray();

    /// <exception cref="ConfigException">The placeholder is malformed.</exception>
    public static ValueModes Of(ConnectorConfig config) => new()
    {
        Decimal = config[CaptureProperties.DecimalHandlingMode] switch
        {
            "double" => DecimalMode.Double,
            "string" => DecimalMode.String,
            _ => DecimalMode.Precise,
        },
        Time = config[CaptureProperties.TimePrecisionMode] switch
        {
            "adaptive_time_microseconds" => TimeMode.AdaptiveTimeMicroseconds,
            "connect" => TimeMode.Connect,
            "isostring" => TimeMode.IsoString,
            "microseconds" => TimeMode.Microseconds,
            "nanoseconds" => TimeMode.Nanoseconds,
            "structured" => TimeMode.Structured,
            _ => TimeMode.Adaptive,
        },
        Binary = config[CaptureProperties.BinaryHandlingMode] switch
        {
            "base64" => BinaryMode.Base64,
            "base64-url-safe" => BinaryMode.Base64UrlSafe,
            "hex" => BinaryMode.Hex,
            _ => BinaryMode.Bytes,
        },
        IsExact = ExactProfile.IsOn(config.All),
        Placeholder = PlaceholderOf(config[CaptureProperties.Placeholder]),
    };

    private static byte[] PlaceholderOf(string text)
    {
        if (!text.StartsWith("hex:", StringComparison.Ordinal))
            return Encoding.UTF8.GetBytes(text);
        try
        {
            return Convert.FromHexString(text["hex:".Length..]);
        }
        catch (FormatException)
        {
            throw new ConfigException(CaptureProperties.Placeholder, text, "needs hexadecimal digits after hex:");
        }
    }
}

internal enum DecimalMode
{
    Precise,
    Double,
    String,
}

internal enum TimeMode
{
    Adaptive,
    AdaptiveTimeMicroseconds,
    Connect,
    IsoString,
    Microseconds,
    Nanoseconds,
    Structured,
}

internal enum BinaryMode
{
    Bytes,
    Base64,
    Base64UrlSafe,
    Hex,
}
