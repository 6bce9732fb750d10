using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.SqlServer.Driver;

/// <summary>
/// Runs <see cref="DriverHost"/> as a child process, and exchanges lines of JSON with it. Microsoft's driver needs ICU,
/// which a process loads at its start or never; this way no other user needs it. The child ends with its input.
/// </summary>
/// <param name="program">The millrace program; null for the one that runs.</param>
internal sealed class DriverProcess(string? program = null) : ISqlServerDriver
{
    private Child? _child;

    /// <summary>The first request starts the process, and opens its only connection.</summary>
    public async Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation)
    {
        using var trusted = request.Truststore is { } truststore ? new TrustedFolder(truststore) : null;
        var (process, errorOutput) = _child ??= Start(trusted);
        try
        {
            var json = JsonSerializer.Serialize(request, DriverJson.Default.DriverRequest);
            await process.StandardInput.WriteLineAsync(json.AsMemory(), cancellation);
            if (await process.StandardOutput.ReadLineAsync(cancellation) is [.., '}'] line)
                return JsonSerializer.Deserialize(line, DriverJson.Default.DriverResponse)!;
        }
        catch (IOException)
        {
            // The child has ended, and its error output says why.
        }
        var errors = await errorOutput.WaitAsync(cancellation);
        throw errors.Contains("ICU", StringComparison.Ordinal)
            ? new ConnectorException("SQL Server's driver needs the ICU library, which is not installed",
                "install the package libicu (apt-get install libicu-dev, dnf install libicu) where the connector runs")
            : new SinkUnavailableException($"the process of SQL Server's driver ended: {errors.Split('\n')[0]}");
    }

    public async ValueTask DisposeAsync()
    {
        if (_child?.Process is not { } process)
            return;
        process.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
    }

    private Child Start(TrustedFolder? trusted)
    {
        var path = program ?? Environment.ProcessPath!;
        string[] arguments = Path.GetFileNameWithoutExtension(path) == "dotnet"
            ? [Environment.GetCommandLineArgs()[0], DriverHost.Command] : [DriverHost.Command];
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        var start = new ProcessStartInfo(path, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardInputEncoding = utf8,
            StandardOutputEncoding = utf8,
            Environment = { ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = "0" },
        };
        trusted?.ReplaceSystemStore(start.Environment);
        var process = Process.Start(start)!;
        return new Child(process, process.StandardError.ReadToEndAsync());
    }

    private sealed record Child(Process Process, Task<string> ErrorOutput);
}
