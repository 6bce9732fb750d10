using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>Time zones by the names that Java takes: regions, offsets such as GMT+8, and its short ids.</summary>
public static partial class JavaZones
{
    private static readonly TimeSpan MaxOffset = TimeSpan.FromHours(14);

    /// <summary>ZoneId.SHORT_IDS.</summary>
    private static readonly Dictionary<string, string> ShortIds = """
        ACT=Australia/Darwin AET=Australia/Sydney AGT=America/Argentina/Buenos_Aires ART=Africa/Cairo
        AST=America/Anchorage BET=America/Sao_Paulo BST=Asia/Dhaka CAT=Africa/Harare CNT=America/St_Johns
        CST=America/Chicago CTT=Asia/Shanghai EAT=Africa/Addis_Ababa ECT=Europe/Paris IET=America/Indiana/Indianapolis
        IST=Asia/Kolkata JST=Asia/Tokyo MIT=Pacific/Apia NET=Asia/Yerevan NST=Pacific/Auckland PLT=Asia/Karachi
        PNT=America/Phoenix PRT=America/Puerto_Rico PST=America/Los_Angeles SST=Pacific/Guadalcanal
        VST=Asia/Ho_Chi_Minh EST=-05:00 MST=-07:00 HST=-10:00
        """.Split(' ', '\n').Select(pair => pair.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);

    /// <summary>Returns null if there is no such zone.</summary>
    public static TimeZoneInfo? Find(string name)
    {
        if (name is "UTC" or "UT" or "GMT" or "Z")
            return TimeZoneInfo.Utc;
        var id = ShortIds.GetValueOrDefault(name, name);
        if (Offset().Match(id) is not { Success: true, Groups: var parts })
            return RegionZones.Find(id);
        var offset = new TimeSpan(Number(parts["hours"]), Number(parts["minutes"]), 0);
        return offset > MaxOffset ? null
            : TimeZoneInfo.CreateCustomTimeZone(name, parts["sign"].Value == "-" ? -offset : offset, name, name);
    }

    private static int Number(Group digits) =>
        digits.Success ? int.Parse(digits.Value, CultureInfo.InvariantCulture) : 0;

    [GeneratedRegex(@"\A(GMT|UTC?)?(?<sign>[+-])(?<hours>[0-9]{1,2})(:?(?<minutes>[0-5][0-9])(:00)?)?\z")]
    private static partial Regex Offset();
}
