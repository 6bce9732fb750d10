namespace Millrace.Configuration;

/// <summary>Collects what is wrong or doubtful in settings, so that one run reports all of it.</summary>
internal sealed class SettingsReport
{
    /// <summary>Errors, which prevent the settings from being used.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>Warnings about settings that are ignored or may not do what their author expects.</summary>
    public List<string> Warnings { get; } = [];

    public void Refuse(GivenValue value, string problem) =>
        Problems.Add($"{value.Origin}: {value.ShownKey}={value.Shown}: {problem}");

    public void Warn(GivenValue value, string warning) =>
        Warnings.Add($"{value.Origin}: {value.ShownKey}: {warning}");

    public void WarnOfQuotes(GivenValue value) =>
        Warn(value, "the quotation marks are part of the value; remove them unless they belong to it");

    /// <exception cref="UsageException">There are problems. The warnings follow them, as they may give the cause.
    /// </exception>
    public void ThrowIfRefused()
    {
        if (Problems.Count > 0)
        {
            throw new UsageException(
                string.Join('\n', Problems.Concat(Warnings.Select(warning => $"warning: {warning}")).Distinct()));
        }
    }

    /// <summary>Writes the warnings to stderr, for commands that have no log.</summary>
    public void PrintWarnings()
    {
        foreach (var warning in Warnings.Distinct())
            Console.Error.WriteLine($"warning: {warning}");
        Warnings.Clear();
    }
}
