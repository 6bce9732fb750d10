namespace Millrace.Demo.Playgrounds;

/// <param name="Ports">For a sample, only PostgreSQL's port counts.</param>
/// <param name="Programs">The directory of PostgreSQL's programs; null to find or install them.</param>
/// <param name="Compatibility">The server's setting; null for none.</param>
/// <param name="SampleFile">The file of a <see cref="SampleLink"/>, if <c>up</c> runs the server; otherwise null.
/// </param>
internal sealed record PlaygroundOptions(
    PlaygroundPorts Ports, string? Programs, string? Compatibility, string? SampleFile);

/// <summary>
/// The sample shop and, unless <c>up</c> runs the server, a server without connectors. It owns their processes, which
/// its guard ends however this process ends. The guard also removes the directory, but not that of <c>up</c>'s sample.
/// Not thread-safe.
/// </summary>
internal sealed class Playground : IDisposable
{
    private readonly PlaygroundOptions _options;
    private readonly Guard _guard;
    private readonly MillraceNode? _server;

    /// <exception cref="DemoException">A port is busy.</exception>
    public Playground(PlaygroundOptions options)
    {
        _options = options;
        var ports = options.Ports;
        if (options.SampleFile is { } file)
        {
            var sample = SampleLink.Read(file) ?? throw new DemoException($"{file} names no sample.");
            Folder = sample.Folder();
            _guard = new Guard(Folder, keep: true);
            Shop = new SampleShop(Folder, sample.Port, _guard);
            return;
        }

        ports.ThrowIfBusy();
        Folder = Guard.NewDirectory("millrace-playground-");
        _guard = new Guard(Folder, keep: false);
        Shop = new SampleShop(Folder, ports.Postgres, _guard);
        List<string> arguments = ["--kafka", Address(ports.Kafka), "--sql", Address(ports.Sql)];
        if (options.Compatibility is { } release)
            arguments.AddRange("--compatibility", release);
        _server = new MillraceNode("Millrace", Folder, [.. arguments], _guard) { Http = Address(ports.Http) };
    }

    public string Folder { get; }

    public SampleShop Shop { get; }

    /// <summary>Whether the data directory of its sample is deleted, so that <c>down</c> cannot find it.</summary>
    public bool IsOrphaned => _options.SampleFile is { } file && !File.Exists(file);

    public IEnumerable<string> Describe() =>
        Shop.Describe().Concat(_server is null ? [Shop.ApplicationState] : Describe(_server, _options.Ports));

    public async Task StartAsync(Action<string> report, CancellationToken cancelled)
    {
        await Shop.StartAsync(_options.Programs, report, cancelled);

        // The server needs a pg_dump that is as new as this PostgreSQL.
        Environment.SetEnvironmentVariable(
            "PATH", $"{Shop.Programs}{Path.PathSeparator}{Environment.GetEnvironmentVariable("PATH")}");
        if (_server is not null)
            await _server.StartAsync(cancelled);
    }

    /// <summary>Restarts a server that has exited, so that users can try crashes.</summary>
    public async Task RestartCrashedAsync(CancellationToken cancelled)
    {
        await Shop.RestartCrashedAsync(cancelled);
        if (_server is not { HasFailed: true })
            return;
        _server.Kill();
        await _server.StartAsync(cancelled);
    }

    /// <summary>Has the guard remove the directory of a sample too.</summary>
    public void Discard() => _guard.StopKeeping();

    public void Dispose()
    {
        _server?.Dispose();
        Shop.Dispose();
        _guard.Dispose();
    }

    private static string Address(int port) => $"127.0.0.1:{port}";

    private IEnumerable<string> Describe(MillraceNode server, PlaygroundPorts ports)
    {
        yield return $"console  http://{server.Http}/ui";
        yield return $"Kafka    {Address(ports.Kafka)}";
        yield return $"SQL      {Address(ports.Sql)}";
        yield return $"log      {server.Log}";
        yield return $"{Shop.ApplicationState} 'millrace playground stop' removes everything.";
        if (ports == PlaygroundPorts.Default)
            yield break;
        yield return "These are not the default ports. Use the URLs above, and before other commands run:";
        yield return $"export MILLRACE_BOOTSTRAP={Address(ports.Kafka)} MILLRACE_HTTP_URL={server.Http} "
            + $"MILLRACE_SQL_ADDRESS={Address(ports.Sql)}";
    }
}
