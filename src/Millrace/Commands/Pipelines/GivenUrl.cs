using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Addresses;

namespace Millrace.Commands.Pipelines;

/// <summary>A URL with what the user's variables and files add to it, because a server reads none of its own.</summary>
/// <param name="Text">As the user has typed it; null if it is not given.</param>
/// <param name="HasPassword">Whether a password from those variables and files is left out.</param>
internal sealed record GivenUrl(string Role, string? Text, bool HasPassword, Compatibility Release)
{
    /// <exception cref="UsageException">It cannot be used.</exception>
    public string? Url => Read(_ => { })?.Url ?? Text;

    /// <summary>A line that names the variables that have changed it; null if none has.</summary>
    public string? Note => Read(_ => { })?.Variables is [_, ..] names
        ? $"note: the {Role}'s URL was completed from {string.Join(", ", names)}" : null;

    public GivenUrl WithoutFoundPassword() => this with { HasPassword = true };

    /// <summary>A variable can also cause a later error, so the user learns of it now.</summary>
    public void PrintNotes()
    {
        Read(line => Console.Error.WriteLine($"warning: {line}"));
        if (WithoutFoundPassword().Note is { } note)
            Console.Error.WriteLine(note);
    }

    private ConnectionString? Read(Action<string> warn)
    {
        var defaults = new LibpqDefaults(Terminal.Variable, warn)
        {
            HasPassword = HasPassword,
            CompletesWholeUrls = Release.AppliesPostgresVariables,
        };
        try
        {
            return Text is null ? null : ConnectionString.Read(Role, Text, defaults);
        }
        catch (ConnectorException wrong)
        {
            throw new UsageException(wrong.Message);
        }
    }
}
