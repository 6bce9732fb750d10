using Millrace.Shared;

namespace Millrace.Integration.Commands;

/// <summary>The program's commands against one cluster, in the tests' own process.</summary>
internal sealed record CommandLine(string Bootstrap)
{
    /// <summary>With which a shell finds the program, and the program the cluster.</summary>
    public string[] Environment =>
        [$"MILLRACE_BOOTSTRAP={Bootstrap}", $"PATH={Path.GetDirectoryName(MillraceServer.Program)}:/usr/bin:/bin"];

    /// <summary>The output of a command that succeeds.</summary>
    /// <param name="command">Its words, parted by blanks; {0} ... stand for words with blanks in them.</param>
    /// <param name="words">Those.</param>
    public Task<string> Run(string command, params string[] words) => Feed("", command, words);

    /// <summary>The same with something on its standard input.</summary>
    public async Task<string> Feed(string input, string command, params string[] words)
    {
        var (code, output, errors) = await Try(input, command, words);
        Assert.True(code == 0, $"millrace {command} ended with {code}: {errors}{output}");
        return output;
    }

    /// <summary>The exit code and what was written.</summary>
    public Task<(int Code, string Output, string Errors)> Try(string input, string command, params string[] words)
    {
        var arguments = command.Split(' ').Select(word => word is ['{', var digit, '}'] ? words[digit - '0'] : word);
        return InProcess.Try(input, [.. arguments, "--bootstrap", Bootstrap]);
    }
}
