using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Millrace.Base;
using Millrace.Commands.Answers;
using Millrace.Web.Rest;
using Millrace.Web.Ui;

namespace Millrace.Logging;

/// <summary>The program's log: one line per event, on stderr.</summary>
internal static class Log
{
    private const int MaxRecentLines = 1000;
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";

    private static readonly RecentLines Lines = new(MaxRecentLines);
    private static readonly NoticeLimit Limit = new(Keep, TimeProvider.System);

    /// <summary>Opened at startup, so that a process that runs out of file descriptors can still log it.</summary>
    public static TextWriter Output { get; set; } = Console.Error;

    /// <summary>Whether each line is a JSON object: time, level, message, and the message's values by name.</summary>
    public static bool IsJson { get; set; }

    /// <summary>The lowest severity that is written. Audit notices are always written.</summary>
    public static NoticeLevel Level { get; set; } = NoticeLevel.Info;

    /// <summary>The same for the notices of connectors; null if <see cref="Level"/> applies to them.</summary>
    public static NoticeLevel? ConnectorLevel { get; set; }

    /// <summary>The levels under the names that Kafka Connect's users know.</summary>
    public static IReadOnlyList<LoggerControl> Controls =>
    [
        new("root", () => Level, level => (Level, ConnectorLevel) = (level, null)),
        new("io.debezium", () => ConnectorLevel ?? Level, level => ConnectorLevel = level),
        new("org.apache.kafka.connect", () => ConnectorLevel ?? Level, level => ConnectorLevel = level),
    ];

    /// <summary>The most recent lines, oldest first, without request traces.</summary>
    public static IReadOnlyList<LogLine> Recent => Lines.All();

    /// <summary>Writes the notice, subject to the rate limit for its kind.</summary>
    public static void Line(Notice notice)
    {
        if (IsWanted(notice))
            Limit.Pass(notice);
    }

    /// <summary>The same for a notice of the connectors or their worker.</summary>
    public static void ConnectorLine(Notice notice)
    {
        if (notice.IsAudit || notice.Level <= (ConnectorLevel ?? Level))
            Limit.Pass(notice);
    }

    /// <summary>Writes the notice without rate limiting.</summary>
    public static void Write(Notice notice)
    {
        if (IsWanted(notice))
            Print(notice);
    }

    private static void Print(Notice notice)
    {
        var now = DateTimeOffset.UtcNow;
        try
        {
            Output.WriteLine(IsJson ? Json(notice, now) : Text(notice, now));
        }
        catch (IOException)
        {
            // The log's reader is gone, which must not stop the server.
        }
    }

    private static bool IsWanted(Notice notice) => notice.IsAudit || notice.Level <= Level;

    private static void Keep(Notice notice)
    {
        Lines.Add(new LogLine(DateTimeOffset.UtcNow, notice.Level, notice.Text, notice.IsAudit));
        Print(notice);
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
