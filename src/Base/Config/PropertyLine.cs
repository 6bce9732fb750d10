namespace Millrace.Base.Config;

/// <summary>One property of a .properties file, with the facts that a message about it needs.</summary>
/// <param name="Line">The line where it starts, from 1.</param>
/// <param name="Key">The key, unescaped.</param>
/// <param name="Value">The value, unescaped, without the unescaped white space at its end.</param>
public sealed record PropertyLine(int Line, string Key, string Value)
{
    /// <summary>The white space that was trimmed from the end of the value.</summary>
    public string Trimmed { get; init; } = "";

    /// <summary>Whether the key is followed by <c>=</c> or <c>:</c>.</summary>
    public bool HasSeparator { get; init; }

    /// <summary>Whether a backslash was dropped where the author probably meant one, as in <c>\d</c>.</summary>
    public bool HasDroppedBackslash { get; init; }

    /// <summary>The line that ends in a backslash and white space, which does not continue it; else null.</summary>
    public int? UncontinuedLine { get; init; }

    /// <summary>Why the property cannot be used, with the remedy and without the value; null if it can.</summary>
    public string? Error { get; init; }
}
