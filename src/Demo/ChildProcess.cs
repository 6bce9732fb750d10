using System.Diagnostics;

namespace Millrace.Demo;

/// <summary>
/// A child process of the demo. Its standard input stays open while the demo runs, and our own programs exit when it
/// closes. Its standard error goes to a file.
/// </summary>
internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process;
    private readonly string _errors;
    private volatile bool _ending;

    private ChildProcess(Process process, string name, string errors)
    {
        _process = process;
        _errors = errors;
        Name = name;
    }

    public string Name { get; }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The process exited without being asked to.</summary>
    public bool HasFailed => !_ending && _process.HasExited;

    /// <param name="name">The name used in messages.</param>
    /// <param name="command">The program and its arguments.</param>
    /// <param name="errors">The file to which its standard error is appended.</param>
    /// <param name="onLine">Receives each line of its standard output.</param>
    public static ChildProcess Start(string name, IEnumerable<string> command, string errors, Action<string> onLine)
    {
        var words = command.ToList();
        var process = new Process
        {
            StartInfo = new ProcessStartInfo(words[0], words.Skip(1))
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                WorkingDirectory = Path.GetDirectoryName(errors)!,
                // A .NET process that is killed would leave its debugger's and diagnostics' pipes in /tmp.
                Environment = { ["DOTNET_EnableDiagnostics"] = "0" },
            },
        };
        if (OperatingSystem.IsWindows())
            process.StartInfo.KillOnParentExit = true; // Elsewhere that is the job of the Guard.
        var file = new FileStream(errors, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        var log = TextWriter.Synchronized(new StreamWriter(file) { AutoFlush = true });
        process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is not null)
                onLine(line.Data);
        };
        process.ErrorDataReceived += (_, line) =>
        {
            if (line.Data is null)
                log.Dispose();
            else
                log.WriteLine(line.Data);
        };
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return new ChildProcess(process, name, errors);
    }

    /// <summary>The command that starts this program again with other arguments.</summary>
    public static IEnumerable<string> ThisProgram(params IEnumerable<string> arguments)
    {
        var host = Environment.ProcessPath!;
        IEnumerable<string> self = Path.GetFileNameWithoutExtension(host) == "dotnet"
            ? [host, Environment.GetCommandLineArgs()[0]]
            : [host];
        return self.Concat(arguments);
    }

    public static bool IsOnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Any(directory => File.Exists(FileOf(directory, program)));

    /// <summary>The file of a program in a directory.</summary>
    public static string FileOf(string directory, string program) =>
        Path.Combine(directory, OperatingSystem.IsWindows() ? $"{program}.exe" : program);

    /// <summary>Runs a program to its end and returns what it wrote; throws <see cref="DemoException"/> if it fails.
    /// </summary>
    public static async Task<string> RunAsync(IEnumerable<string> command, CancellationToken cancelled)
    {
        var words = command.ToList();
        using var process = Process.Start(new ProcessStartInfo(words[0], words.Skip(1))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            var output = process.StandardOutput.ReadToEndAsync(cancelled);
            var errors = process.StandardError.ReadToEndAsync(cancelled);
            await process.WaitForExitAsync(cancelled);
            if (process.ExitCode != 0)
                throw new DemoException($"{string.Join(' ', words)} failed: {(await errors).Trim()}");
            return await output;
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw;
        }
    }

    public void WriteLine(string line)
    {
        try
        {
            _process.StandardInput.WriteLine(line);
            _process.StandardInput.Flush();
        }
        catch (IOException)
        {
            // The process has exited, which the reader of its reports notices.
        }
    }

    /// <summary>Sends SIGKILL, which allows no clean shutdown.</summary>
    public void Kill()
    {
        _ending = true;
        if (!_process.HasExited)
            _process.Kill();
        _process.WaitForExit(TimeSpan.FromSeconds(10));
    }

    /// <summary>Closes the process's standard input, which asks it to exit, and kills it after the timeout.</summary>
    public void End(TimeSpan timeout)
    {
        _ending = true;
        _process.StandardInput.Close();
        if (!_process.WaitForExit(timeout))
            Kill();
    }

    /// <summary>The error for an unexpected exit, with the end of the process's standard error.</summary>
    public DemoException Failure() =>
        new($"{Name} exited unexpectedly with code {_process.ExitCode}. Its last output:\n{LastOutput}");

    public string LastOutput => File.Exists(_errors) ? EndOf(_errors, position: 0, lines: 15) : "";

    /// <summary>The last lines after a position of a log, which a process may still write.</summary>
    public static string EndOf(string log, long position, int lines)
    {
        using var reader = new StreamReader(new FileStream(log, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        reader.BaseStream.Position = position;
        return string.Join('\n', reader.ReadToEnd().TrimEnd().ReplaceLineEndings("\n").Split('\n').TakeLast(lines));
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }
}
