using System.Net;
using Millrace.Base;
using Millrace.Broker;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Demo;
using Millrace.Logging;

namespace Millrace.Commands.Background;

/// <summary>
/// The process that <c>up</c> starts: a server that keeps its <see cref="BackgroundState"/> current. So <c>down</c>
/// needs no login, and can name the slots also after a crash.
/// </summary>
internal sealed class BackgroundHost
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(1);

    private readonly ServerSettings _settings;
    private readonly BackgroundFiles _files;
    private BackgroundState _state;
    private BackgroundState? _stored;

    private BackgroundHost(ServerSettings settings, BackgroundFiles files)
    {
        (_settings, _files) = (settings, files);
        var former = files.ReadState();
        _state = new BackgroundState(BackgroundProcess.Current(), BackgroundPhase.Starting)
        {
            Defaults = settings.Broker.Compatibility.Column.Name,
            Settings = settings.Given.ToLookup(it => it.ShownKey).ToDictionary(it => it.Key, it => it.First().Shown),
            HasConnectors = former?.HasConnectors ?? false,
            Slots = former?.Slots ?? [],
        };
    }

    public static int Run(ServerSettings settings)
    {
        var files = new BackgroundFiles(settings);
        using var owner = Hold(files);
        File.Delete(files.StopRequest);
        var host = new BackgroundHost(settings, files);
        files.WriteState(host._state);
        var code = ServerCommand.Run(() => settings, host.ServeAsync);
        host.Store(host._state with { Phase = BackgroundPhase.Stopped, ExitCode = code });
        return code;
    }

    private static FileStream Hold(BackgroundFiles files)
    {
        try
        {
            return new FileStream(files.Lock, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException) when (File.Exists(files.Lock))
        {
            throw new UsageException($"Another 'millrace up' has started a server in {files.Folder}.");
        }
    }

    /// <summary>An address at which this machine reaches a port.</summary>
    private static string Reachable(string address) =>
        IPEndPoint.TryParse(address, out var bound) && BrokerListener.IsWildcard(bound.Address)
            ? $"localhost:{bound.Port}" : address;

    /// <summary>It also ends when its directory is deleted, because <c>down</c> can then no longer find it.</summary>
    private async Task<int> ServeAsync(EmbeddedServer server)
    {
        _state = _state with
        {
            Phase = BackgroundPhase.Serving,
            Kafka = Reachable(server.Kafka),
            HttpUrl = $"{(_settings.HttpPort.TlsListener is null ? "http" : "https")}://{Reachable(server.Http)}",
            Sql = server.Sql is null ? null : Reachable(server.Sql),
        };
        while (!server.Stopped.IsCancellationRequested && !server.Left.IsCompleted && IsWanted())
        {
            Store(WithConnectors(server));
            await Task.WhenAny(Task.Delay(WatchInterval, server.Stopped), server.Left);
        }

        Log.Line(Notice.Info("stopping"));
        Store(WithConnectors(server) with { Phase = BackgroundPhase.Stopping });
        return ExitCode.Success;
    }

    private bool IsWanted() => File.Exists(_files.Lock) && !File.Exists(_files.StopRequest);

    private BackgroundState WithConnectors(EmbeddedServer server)
    {
        var slots = RetainedSlot.Of(server.Connectors);
        return _state with
        {
            HasConnectors = server.Connectors.States.Count > 0,
            Slots = slots.SequenceEqual(_state.Slots) ? _state.Slots : slots,
        };
    }

    /// <summary>A full disk must not stop the server.</summary>
    private void Store(BackgroundState state)
    {
        _state = state;
        if (state == _stored)
            return;
        try
        {
            _files.WriteState(state);
            _stored = state;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            Log.Line($"Cannot store the server's state for 'millrace down': {failure.Message.As("reason")}");
        }
    }
}
