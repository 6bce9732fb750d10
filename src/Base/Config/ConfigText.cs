namespace Millrace.Base.Config;

/// <summary>Reads the text of configuration values.</summary>
public static class ConfigText
{
    /// <summary>The items of a list, trimmed; an empty text has none.</summary>
    public static string[] Items(string text) =>
        text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The items of a list, trimmed, including empty ones.</summary>
    public static string[] Parts(string text) => text.Split(',', StringSplitOptions.TrimEntries);

    public static bool IsBlank(string text) => string.IsNullOrWhiteSpace(text);
}
