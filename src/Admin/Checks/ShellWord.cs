namespace Millrace.Admin.Checks;

/// <summary>
/// Quotes names in suggested commands. Clients choose these names, and users paste the commands into a shell.
/// </summary>
internal static class ShellWord
{
    /// <summary>Returns the name as a single POSIX shell word.</summary>
    public static string Of(string name) =>
        name.Length > 0 && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-')
            ? name : $"'{name.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
