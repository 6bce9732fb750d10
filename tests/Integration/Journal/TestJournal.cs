using System.Text;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Client.Tables;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Postgres;
using Millrace.Connect.Sources.Io;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Journal;

/// <summary>A journal on the shared broker, with the properties of its capture.</summary>
internal sealed class TestJournal : IDisposable
{
    private readonly ConnectorConfig _config;
    private readonly RequestRouter _router;
    private readonly List<FrameAppender> _appenders = [];
    private JournalFacts _facts = new(Guid.Empty, 0);
    private int _commits;

    public TestJournal(Servers servers)
    {
        servers.Require();
        Properties = ConnectorUnderTest.Properties(servers.Postgres, Name, Name);
        Properties["event.profile"] = "exact";
        Properties["provide.migrations"] = "true";
        Properties["journal.topic"] = Topic;
        Properties["journal.secret"] = "secret";
        _config = PostgresConfig.Of(Properties);
        _router = new RequestRouter(_config.ClientSettings(servers.Bootstrap));
        Stored = new PostgresKind().OpenJournal(_config, servers.Bootstrap);
    }

    public string Name { get; } = "j" + Guid.NewGuid().ToString("N")[..8];

    public string Topic => $"{Name}-journal";

    public Dictionary<string, string> Properties { get; }

    public CaptureJournal Stored { get; }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>Reads at least up to a commit.</summary>
    public static async Task<List<JournalEntry>> ReadAsync(IJournalReader reader, JournalPosition end)
    {
        var entries = new List<JournalEntry>();
        await Poll.Often(async () =>
        {
            entries.AddRange(await reader.ReadAsync(Cancellation));
            return entries.OfType<CommitEntry>().Any(commit => commit.Position.Offset >= end.Offset);
        }, () => $"{entries.Count} entries before {end}");
        return entries;
    }

    /// <summary>Reads from a commit, or else from the origin, to the end.</summary>
    public async Task<List<JournalEntry>> ReadAsync(JournalPosition? start = null)
    {
        start ??= await Stored.OriginAsync(Cancellation);
        using var reader = Stored.ReadAfter(start!, JournalContent.Events);
        return await ReadAsync(reader, await EndAsync());
    }

    public async Task<JournalPosition> EndAsync() => (await Stored.EndAsync(Cancellation))!;

    public async Task<JournalWriter> OpenAsync()
    {
        await new Topics(_router, _config, _ => { }).EnsureJournalAsync(new(_router, _config), Cancellation);
        _appenders.Add(new FrameAppender(_router, _config));
        var last = (await _appenders[^1].OpenAsync(Cancellation)).Last;
        _facts = last?.Facts ?? new(Guid.NewGuid(), 0);
        return new JournalWriter(_appenders[^1], last, maxBytes: 400_000, Cancellation);
    }

    /// <summary>Commits and flushes, and returns the source's position.</summary>
    public string Commit(JournalWriter writer, string? state = null)
    {
        var position = $$"""{"lsn":{{++_commits}}}""";
        writer.Commit(
            Encoding.UTF8.GetBytes(position), 0, _facts, state is null ? null : Encoding.UTF8.GetBytes(state));
        writer.Flush();
        return position;
    }

    /// <summary>Produces the last commit's record again, as any client can.</summary>
    public async Task ReplayAsync()
    {
        var end = (await EndAsync()).Offset;
        using var log = new TopicLog(_router, Topic, TimeProvider.System, _ => { });
        var (records, _) = await log.FetchAsync(new OffsetRange(end - 1, end), Cancellation);
        await ProduceAsync(records[0].Value!);
    }

    /// <summary>Produces an opening that is right in all but its secret.</summary>
    public async Task ForgeAsync()
    {
        var guessed = new Dictionary<string, string>(Properties) { ["journal.secret"] = Guid.NewGuid().ToString() };
        using var forger = new FrameAppender(_router, PostgresConfig.Of(guessed));
        await forger.OpenAsync(Cancellation);
    }

    /// <summary>Deletes all records, as the size limit does with old ones.</summary>
    public Task EmptyAsync() => new JournalTopic(_router, _config).DeleteBeforeAsync(long.MaxValue, Cancellation);

    public void Dispose()
    {
        _appenders.ForEach(appender => appender.Dispose());
        Stored.Dispose();
        _router.Dispose();
    }

    private Task<long> ProduceAsync(byte[] value) => new PlainProducer(_router, TimeProvider.System)
        .AppendAsync(new TopicPartition(Topic, 0), [new PlainRecord(null, value)], Cancellation);
}
