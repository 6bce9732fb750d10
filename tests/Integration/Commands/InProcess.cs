using System.IO.Pipelines;
using System.Text;
using Millrace.Commands.Answers;
using Millrace.Shared;

namespace Millrace.Integration.Commands;

/// <summary>
/// A client command of the program that runs in the tests' own process, used like a <see cref="ChildProcess"/>. It
/// saves the start of a runtime. Servers, and tests of signals, terminals and pipes, need a process.
/// </summary>
internal sealed class InProcess : IAsyncDisposable
{
    private static readonly PipeOptions Unbounded = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly Pipe _input = new(Unbounded);
    private readonly Pipe _output = new(Unbounded);
    private readonly Pipe _error = new(Unbounded);
    private readonly StringBuilder _errors = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<int> _exit;

    private InProcess(string[] arguments)
    {
        Input = new StreamWriter(_input.Writer.AsStream()) { AutoFlush = true };
        Output = new StreamReader(_output.Reader.AsStream());
        _exit = RunToEnd(arguments);
    }

    public StreamWriter Input { get; }

    public StreamReader Output { get; }

    /// <summary>What the command wrote to its error output so far.</summary>
    public string Errors
    {
        get
        {
            lock (_errors)
                return _errors.ToString();
        }
    }

    public static InProcess Start(params IEnumerable<string> arguments) => new([.. arguments]);

    /// <summary>The output of a command that succeeds.</summary>
    public static async Task<string> Run(string input, params IEnumerable<string> arguments)
    {
        var (code, output, errors) = await Try(input, arguments);
        Assert.True(code == 0, $"millrace {string.Join(' ', arguments)} ended with {code}: {errors}{output}");
        return output;
    }

    /// <summary>The exit code and what was written.</summary>
    public static async Task<(int Code, string Output, string Errors)> Try(
        string input, params IEnumerable<string> arguments)
    {
        await using var command = Start(arguments);
        using var deadline = ChildProcess.Deadline();
        await command.Input.WriteAsync(input.AsMemory(), deadline.Token);
        command.Input.Close();
        var code = await command.Exit(deadline.Token);
        return (code, await command.Output.ReadToEndAsync(deadline.Token), command.Errors);
    }

    /// <summary>The exit code, once the command has ended.</summary>
    public Task<int> Exit(CancellationToken cancellation) => _exit.WaitAsync(cancellation);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _input.Writer.CompleteAsync();
        using var deadline = ChildProcess.Deadline();
        await ((Task)_exit).WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private static Stream Writing(Pipe pipe) => Stream.Synchronized(pipe.Writer.AsStream(leaveOpen: true));

    private async Task<int> RunToEnd(string[] arguments)
    {
        var errors = CollectErrors();
        try
        {
            return await Program.RunAsync(arguments, new Invocation(_input.Reader.AsStream(leaveOpen: true),
                Writing(_output), Writing(_error), new Dictionary<string, string>(), _stop.Token));
        }
        finally
        {
            await _output.Writer.CompleteAsync();
            await _error.Writer.CompleteAsync();
            await errors;
        }
    }

    private async Task CollectErrors()
    {
        using var reader = new StreamReader(_error.Reader.AsStream());
        while (await reader.ReadLineAsync() is { } line)
        {
            lock (_errors)
                _errors.AppendLine(line);
        }
    }
}
