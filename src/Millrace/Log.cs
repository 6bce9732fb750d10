using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Millrace.Commands.Answers;
using Millrace.Protocol;
using Millrace.Web.Ui;

namespace Millrace;

/// <summary>The program's log: one line an event, on stderr.</summary>
internal static class Log
{
    private const int MostRecent = 1000;
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    // Opened at the start: a process that is out of files must still be able to say so.
    private static readonly TextWriter Error = Console.Error;
    private static readonly RecentLines Lines = new(MostRecent);
    private static readonly NoticeLimit Limit = new(Keep, TimeProvider.System);

    /// <summary>Each line is an object of JSON: time, level, message, and the values in the message by name.</summary>
    public static bool IsJson { get; set; }

    /// <summary>What matters less is not written, except who changed what.</summary>
    public static NoticeLevel Level { get; set; } = NoticeLevel.Info;

    /// <summary>What was written last, the oldest first; without traces of requests.</summary>
    public static IReadOnlyList<LogLine> Recent => Lines.All();

    /// <summary>Writes the notice, unless there are many of its kind.</summary>
    public static void Line(Notice notice)
    {
        if (IsWanted(notice))
            Limit.Pass(notice);
    }

    /// <summary>Writes the notice, however many there are.</summary>
    public static void Write(Notice notice)
    {
        if (!IsWanted(notice))
            return;
        var now = DateTimeOffset.UtcNow;
        try
        {
            Error.WriteLine(IsJson ? Json(notice, now) : Text(notice, now));
        }
        catch (IOException)
        {
            // Whoever read the log is gone; the work goes on.
        }
    }

    private static bool IsWanted(Notice notice) => notice.IsAudit || notice.Level <= Level;

    private static void Keep(Notice notice)
    {
        Lines.Add(new LogLine(DateTimeOffset.UtcNow, notice.Level, notice.Text, notice.IsAudit));
        Write(notice);
    }

    internal static string Text(Notice notice, DateTimeOffset time) => string.Create(
        CultureInfo.InvariantCulture,
        $"{time.ToString(TimeFormat, CultureInfo.InvariantCulture)} {Name(notice.Level).ToUpperInvariant(),-5} "
        + $"{TerminalText.Line(notice.Text.ReplaceLineEndings(" | "))}");

    internal static string Json(Notice notice, DateTimeOffset time)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            var names = new HashSet<string> { "time", "level", "message" };
            json.WriteStartObject();
            json.WriteString("time", time.ToString(TimeFormat, CultureInfo.InvariantCulture));
            json.WriteString("level", Name(notice.Level));
            json.WriteString("message", notice.Text);
            foreach (var (name, value) in notice.Values.Where(value => names.Add(value.Key)))
            {
                json.WritePropertyName(name);
                if (value is int or long or short or double or bool)
                    JsonSerializer.Serialize(json, value, value.GetType());
                else
                    json.WriteStringValue(value?.ToString());
            }

            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    private static string Name(NoticeLevel level) => level switch
    {
        NoticeLevel.Error => "error",
        NoticeLevel.Warning => "warn",
        _ => "info",
    };
}
