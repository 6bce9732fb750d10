namespace Millrace.Demo;

/// <summary>A copy in a server process that listens on 127.0.0.1, and keeps its port across a crash.</summary>
internal abstract class ServerCopy(string home, Guard guard) : SinkCopy
{
    private readonly ServerProcess _server = new(guard);

    protected int Port { get; } = FreePort.Next();

    /// <summary>The server's directory.</summary>
    protected string Home { get; } = Directory.CreateDirectory(home).FullName;

    /// <summary>The sink's own properties.</summary>
    protected abstract string Properties { get; }

    /// <summary>The connector's file. Topics are routed to the bare names of their tables.</summary>
    public string ConnectorFile(string topics, string transforms) => $"""
        name={Name}
        {Properties}
        topics={string.Join(',', Tables.Select(table => topics + table))}
        {transforms}
        transforms.table.type=org.apache.kafka.connect.transforms.RegexRouter
        transforms.table.regex=.*[.](.*)
        transforms.table.replacement=$1
        key.converter.schemas.enable=false
        value.converter.schemas.enable=false
        errors.retry.delay.max.ms=500
        consumer.override.session.timeout.ms=6000

        """;

    public async Task StartAsync(CancellationToken cancelled) => await _server.StartAsync(
        Target, await CommandAsync(cancelled), Path.Combine(Home, "..", $"{Name}.log"), ServesAsync, cancelled);

    public override void ThrowIfFailed() => _server.ThrowIfFailed();

    public void Kill() => _server.Kill();

    public override void Dispose()
    {
        Kill();
        base.Dispose();
    }

    /// <summary>Prepares the directory, and returns the server's program and arguments.</summary>
    protected abstract Task<string[]> CommandAsync(CancellationToken cancelled);

    protected abstract Task<bool> ServesAsync(CancellationToken cancelled);
}
