using System.Text;
using Millrace.Client.Routing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Journal;

/// <summary>A capture's journal in a Kafka cluster. It connects on first use, and its readers end with it.</summary>
internal sealed class CaptureJournal : IJournal
{
    private readonly ConnectorConfig _config;
    private readonly RequestRouter _router;
    private readonly FrameCursor _cursor;
    private readonly CommitFinder _finder;
    private readonly SemaphoreSlim _turn = new(1);

    /// <param name="capture">The source connector's properties.</param>
    /// <param name="bootstrapServers">The cluster to read from unless the configuration names another.</param>
    public CaptureJournal(ConnectorConfig capture, string bootstrapServers)
    {
        _config = capture;
        _router = new RequestRouter(capture.ClientSettings(capture.BootstrapServers ?? bootstrapServers));
        _cursor = new FrameCursor(_router, capture);
        _finder = new CommitFinder(_cursor);
    }

    /// <summary>Makes the events of a reader that starts at a position. Only readers of rows and events need it.
    /// </summary>
    public Func<JournalPosition, IRowEvents> Events { get; init; } =
        _ => throw new InvalidOperationException("The journal was opened without its source's events.");

    public async Task<JournalPosition?> OriginAsync(CancellationToken cancellation) =>
        (await InTurnAsync(_finder.OriginAsync, cancellation))?.Position;

    public async Task<JournalPosition?> EndAsync(CancellationToken cancellation) =>
        await InTurnAsync(_finder.EndAsync, cancellation) is { } last ? IdleMarks.Renew(last.Position) : null;

    public async Task<bool> ContainsAsync(JournalPosition position, CancellationToken cancellation) =>
        await FindAsync(position, cancellation) is not null;

    public async Task<string?> StateAtAsync(JournalPosition position, CancellationToken cancellation)
    {
        var commit = await FindAsync(position, cancellation)
            ?? throw new JournalLostException(_cursor.Topic, $"no longer has the state at offset {position.Offset}");
        return commit.State.Length == 0 ? null : Encoding.UTF8.GetString(commit.State);
    }

    public IJournalReader ReadAfter(JournalPosition position, JournalContent content) =>
        new JournalReader(_router, _config, position, () => NewReplay(position, content));

    public IJournalReader ReadEarlyAfter(JournalPosition position, JournalContent content) =>
        new JournalReader(_router, _config, position, () => NewReplay(position, content)) { PrecedesCommits = true };

    public async Task TrimAsync(JournalPosition slowest, CancellationToken cancellation)
    {
        if (await FindAsync(slowest, cancellation) is { Frame.Header.Checkpoint: var needed })
            await new JournalTopic(_router, _config).DeleteBeforeAsync(needed, cancellation);
    }

    public void Dispose()
    {
        _cursor.Dispose();
        _router.Dispose();
        _turn.Dispose();
    }

    private JournalReplay NewReplay(JournalPosition start, JournalContent content) =>
        content == JournalContent.Definitions ? new() : new(content, Events(start));

    private Task<JournalCommit?> FindAsync(JournalPosition position, CancellationToken cancellation) =>
        InTurnAsync(token => _finder.FindAsync(position, token), cancellation);

    private async Task<JournalCommit?> InTurnAsync(
        Func<CancellationToken, Task<JournalCommit?>> find, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            return await find(cancellation);
        }
        finally
        {
            _turn.Release();
        }
    }
}
