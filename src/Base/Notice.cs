using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Millrace.Base;

/// <summary>The severity of a log message.</summary>
public enum NoticeLevel
{
    /// <summary>Something is broken.</summary>
    Error,

    /// <summary>An operator may have to act.</summary>
    Warning,

    /// <summary>No action is needed.</summary>
    Info,
}

/// <summary>
/// A log message: its text, and its values by key for the JSON log. Write it as an interpolated string in the call of
/// an <c>Action&lt;Notice&gt;</c>: <c>log($"Partition {Id.As("id")} is offline")</c>.
/// </summary>
[InterpolatedStringHandler]
public sealed class Notice
{
    private readonly StringBuilder _text;
    private readonly StringBuilder _kind = new();
    private readonly List<KeyValuePair<string, object?>> _values = [];

    public Notice(int literalLength, int formattedCount) => _text = new StringBuilder(literalLength + formattedCount);

    private Notice(string text) => _text = new StringBuilder(text);

    public NoticeLevel Level { get; private set; } = NoticeLevel.Warning;

    /// <summary>Audit messages record who changed what. They ignore the log level and the rate limit.</summary>
    public bool IsAudit { get; private set; }

    /// <summary>The problem that this message reports, if any.</summary>
    public Problem? Problem { get; internal set; }

    /// <summary>The problem whose end this message reports, if any.</summary>
    public (string Kind, string Subject)? Resolved { get; internal set; }

    /// <summary>The state of the node's etcd member that this message reports, if any.</summary>
    public MemberStatus? Member { get; internal set; }

    /// <summary>Whether this message reports that the node has no etcd member.</summary>
    public bool WithdrawsMember { get; internal set; }

    public string Text => _text.ToString();

    /// <summary>The text without its values. The rate limit counts messages by it.</summary>
    public string Kind => _kind.Length == 0 ? Text : _kind.ToString();

    /// <summary>The values that were given a key with <see cref="Notices.As"/>.</summary>
    public IEnumerable<KeyValuePair<string, object?>> Values => _values;

    public static implicit operator Notice(string text) => new(text);

    public void AppendLiteral(string text)
    {
        _text.Append(text);
        _kind.Append(text);
    }

    public void AppendFormatted<T>(T value, string? format = null)
    {
        _text.Append(value is IFormattable formattable
            ? formattable.ToString(format, CultureInfo.InvariantCulture)
            : value?.ToString());
        _kind.Append("{}");
        if (value is LogValue named)
            _values.Add(new(named.Key, named.Value));
    }

    public static Notice Error(Notice notice) => notice.At(NoticeLevel.Error);

    public static Notice Info(Notice notice) => notice.At(NoticeLevel.Info);

    /// <summary>Marks the message as an audit message, which is never dropped.</summary>
    public static Notice Audit(Notice notice)
    {
        notice.IsAudit = true;
        return notice.At(NoticeLevel.Info);
    }

    /// <summary>Prefixes the message with the name of its source, such as a connector.</summary>
    public Notice From(string kind, string name)
    {
        _text.Insert(0, $"[{name}] ");
        _values.Insert(0, new(kind, name));
        return this;
    }

    public override string ToString() => Text;

    private Notice At(NoticeLevel level)
    {
        Level = level;
        return this;
    }
}

/// <summary>A value in a log message, with the key that it has in the JSON log. Keys are public output.</summary>
public readonly record struct LogValue(string Key, object? Value) : IFormattable
{
    public string ToString(string? format, IFormatProvider? formatProvider) => Value is IFormattable formattable
        ? formattable.ToString(format, formatProvider)
        : ToString();

    public override string ToString() => Value?.ToString() ?? "";
}

/// <summary>Calling an <c>Action&lt;Notice&gt;</c> directly logs a warning; these log at the other levels.</summary>
public static class Notices
{
    public static void Error(this Action<Notice> log, Notice notice) => log(Notice.Error(notice));

    public static void Info(this Action<Notice> log, Notice notice) => log(Notice.Info(notice));

    /// <summary>Gives a value in a log message its key in the JSON log.</summary>
    public static LogValue As<T>(this T value, string key) => new(key, value);
}
