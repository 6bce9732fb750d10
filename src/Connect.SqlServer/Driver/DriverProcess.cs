using System.Data.Common;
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

    /// <summary>
    /// The first request starts the process, and opens its only connection. A file that is both the expected
    /// certificate and the truststore may be either, and the driver checks only one way at a time.
    /// </summary>
    public async Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation)
    {
        if (WithoutExpectedCertificate(request) is not { } byAuthorities)
            return await ExchangeAsync(request, cancellation);
        var response = await ExchangeAsync(request with { Truststore = null }, cancellation);
        if (response.Error?.Contains("certificate", StringComparison.OrdinalIgnoreCase) != true)
            return response;
        await DisposeAsync();
        _child = null;
        return await ExchangeAsync(byAuthorities, cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        if (_child?.Process is not { } process)
            return;
        process.Kill();
        await process.WaitForExitAsync();
        process.Dispose();
    }

    /// <summary>Returns null unless that certificate's file is also the truststore.</summary>
    private static DriverRequest? WithoutExpectedCertificate(DriverRequest request)
    {
        const string Keyword = "Server Certificate";
        if (request.Truststore is not { } truststore)
            return null;
        var settings = new DbConnectionStringBuilder { ConnectionString = request.ConnectionString };
        if (!settings.TryGetValue(Keyword, out var file) || !file.Equals(truststore.Location.Value))
            return null;
        settings.Remove(Keyword);
        return request with { ConnectionString = settings.ConnectionString };
    }

    private async Task<DriverResponse> ExchangeAsync(DriverRequest request, CancellationToken cancellation)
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
