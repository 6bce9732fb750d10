using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Restoring;

/// <summary>A store, by default in a temporary folder, with the servers and restores that use it.</summary>
internal sealed class Bucket : IDisposable
{
    public const string Tiered = "-c remote.storage.enable=true";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("restore-");

    public Bucket(string? url = null) => Url = url ?? $"file://{_folder.CreateSubdirectory("store").FullName}";

    public string Url { get; }

    /// <summary>The settings that servers and restores share.</summary>
    public List<string> Settings => field ??=
    [
        "remote.log.storage.system.enable=true", $"remote.log.storage.url={Url}",
        "remote.log.manager.task.interval.ms=100", "offsets.topic.num.partitions=3",
        "transaction.state.log.num.partitions=3", "group.initial.rebalance.delay.ms=0",
    ];

    /// <summary>Waits until a topic's first partition is uploaded up to an offset.</summary>
    public static async Task UploadedAsync(string bootstrap, string topic, long end)
    {
        using var router = new RequestRouter(new(bootstrap));
        await Poll.Until(
            async () => (await router.OffsetsAsync([new(topic, 0)], OffsetSpec.LatestTiered, CancellationToken.None))
                .Values.Any(last => last + 1 >= end),
            () => $"{topic} is not uploaded");
    }

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    public Bucket Often()
    {
        Settings.Add("remote.log.upload.interval.ms=100");
        return this;
    }

    public async Task<string> AddMasterKeyAsync()
    {
        await InProcess.Run("", "security", "key", PathOf("master.key"));
        Settings.Add($"encryption.master.key.file={PathOf("master.key")}");
        return PathOf("master.key");
    }

    public Task<MillraceServer> StartAsync(string data, params string[] settings) =>
        MillraceServer.StartIn(PathOf(data), Set([.. Settings, .. settings]));

    /// <summary>A server that is not started yet.</summary>
    public MillraceServer Server(string data, params string[] settings) =>
        MillraceServer.In(PathOf(data), Set([.. Settings, .. settings]));

    public string[] Command(params string[] arguments) => ["restore", Url, .. Set(Settings), .. arguments];

    /// <summary>Returns all that the command prints.</summary>
    public Task<string> RunAsync(int code, params string[] arguments) => OutputAsync(code, Command(arguments));

    public Task<string> VerifyAsync(int code) => OutputAsync(code, ["backup", "verify", .. Set(Settings)]);

    private static async Task<string> OutputAsync(int code, string[] command)
    {
        var (exit, output, errors) = await InProcess.Try("", command);
        Assert.True(exit == code, output + errors);
        TestContext.Current.TestOutputHelper?.WriteLine(output + errors);
        return output + errors;
    }

    public Task<string> RestoreAsync(string data, int code = 0) => RunAsync(code, "--data", PathOf(data));

    /// <summary>Waits until a dry run promises every topic up to a time, by default the present.</summary>
    public Task BackedUpAsync(Func<string> log, DateTimeOffset? time = null)
    {
        time ??= DateTimeOffset.UtcNow;
        (int Code, string Output, string Errors) last = default;
        return Poll.Until(async () =>
        {
            last = await InProcess.Try("", Command("--dry-run", "-o", "json"));
            return last.Code == 0
                && JsonElement.Parse(last.Output).GetProperty("topics").EnumerateArray().ToList() is [_, ..] topics
                && topics.TrueForAll(topic => topic.GetProperty("restored_to").Deserialize<DateTimeOffset?>() > time);
        }, () => $"{last}\n{log()}");
    }

    public string[] Objects(string folder = "") =>
        [.. Directory.GetFiles(PathOf($"store/{folder}"), "*", SearchOption.AllDirectories).Order()];

    public void Dispose() => _folder.Delete(recursive: true);

    public static string[] Set(IEnumerable<string> settings) => [.. settings.SelectMany(it => new[] { "--set", it })];
}
