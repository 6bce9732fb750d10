using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>The offset columns of the last row that was read. A part that is null sets no bound.</summary>
/// <param name="Micros">The timestamp in microseconds since 1970.</param>
/// <param name="Number">The incrementing column.</param>
internal readonly record struct PollPosition(long? Micros, long? Number)
{
    public const long MicrosPerSecond = 1_000_000;

    /// <summary>A century.</summary>
    public const long MaxDelayMs = 3_153_600_000_000;

    /// <summary>Whether milliseconds since 1970 are within the years 1 to 9999.</summary>
    public static bool IsTime(long millis) => millis is >= -62_135_596_800_000 and <= 253_402_300_799_999;

    /// <summary>Reads Confluent's offset, in which timestamp_nanos replaces the whole fraction of the second.</summary>
    /// <exception cref="FormatException">A member is not a whole number in its range.</exception>
    public static PollPosition Parse(JsonObject offset)
    {
        var (millis, nanos, number) = (Member("timestamp"), Member("timestamp_nanos"), Member("incrementing"));
        if ((millis ?? number) is null || !IsTime(millis ?? 0) || nanos is < 0 or >= Temporal.NanosPerSecond)
            throw new FormatException("An offset has incrementing, or timestamp in milliseconds since 1970, or both");
        return new(millis is not { } time ? null : nanos is null ? time * 1000
            : Gregorian.Floor(time, 1000) * MicrosPerSecond + nanos / 1000, number);

        long? Member(string name) => offset[name] is not { } member ? null
            : long.TryParse(member.ToJsonString(), CultureInfo.InvariantCulture, out var value) ? value
            : throw new FormatException($"The offset's {name} must be a whole number");
    }

    /// <summary>Returns the position with its timestamp's seconds converted to another clock.</summary>
    public PollPosition Converted(Func<long, long> convert)
    {
        if (Micros is not { } micros)
            return this;
        var seconds = Gregorian.Floor(micros, MicrosPerSecond);
        return this with { Micros = micros + (convert(seconds) - seconds) * MicrosPerSecond };
    }

    public JsonObject ToJson()
    {
        var offset = new JsonObject();
        if (Number is { } number)
            offset["incrementing"] = number;
        if (Micros is { } micros)
        {
            offset["timestamp"] = Gregorian.Floor(micros, 1000);
            offset["timestamp_nanos"] = (micros - Gregorian.Floor(micros, MicrosPerSecond) * MicrosPerSecond) * 1000;
        }
        return offset;
    }
}
