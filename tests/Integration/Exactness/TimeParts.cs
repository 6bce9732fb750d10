using System.Globalization;
using System.Text.Json.Nodes;

namespace Millrace.Integration.Exactness;

/// <summary>Reads the objects of time.precision.mode=structured, which a target without such a type keeps.</summary>
internal sealed class TimeParts(JsonNode parts)
{
    /// <summary>Returns an object as ISO 8601, and other text as it is.</summary>
    public static string AsText(string found) =>
        found.StartsWith('{') ? new TimeParts(JsonNode.Parse(found)!).ToString() : found;

    public override string ToString()
    {
        if (parts["specialValue"] is { } special)
            return special.ToString();
        if (parts["years"] is not null)
            return FormattableString.Invariant($"P{Of("years")}Y{Of("months")}M{Of("days")}DT{Of("hours")}H")
                + FormattableString.Invariant($"{Of("minutes")}M{Of("seconds") + Of("nanos") / 1e9m}S");
        var date = parts["year"] is null ? "" : $"{Of("year")}-{Of("month"):00}-{Of("day"):00}";
        var time = parts["hour"] is null ? ""
            : $"T{Of("hour"):00}:{Of("minute"):00}:{Of("second"):00}.{Of("nanos"):000000000}";
        var offset = TimeSpan.FromSeconds(Of("offsetSeconds"));
        return offset == TimeSpan.Zero ? date + time
            : $@"{date}{time}{(offset < TimeSpan.Zero ? '-' : '+')}{offset:hh\:mm}";
    }

    private long Of(string name) => long.Parse(parts[name]?.ToString() ?? "0", CultureInfo.InvariantCulture);
}
