using System.Diagnostics;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Broker.Etcd.Tunnels;

namespace Millrace.Broker.Etcd.Members;

/// <summary>
/// A controller's own etcd member: while the node is a voter, admits it to the cluster, runs it, and restarts it when
/// it dies.
/// <para>1. Its data is discarded only when etcd or the store says that it is removed, never by a node's own list.
/// </para>
/// <para>2. A member that is found to have lost acknowledged entries never runs again, because it may have lost votes
/// too. Only the leader that got the acknowledgements can find that. Under a later one, the member catches up.</para>
/// </summary>
internal sealed class Member : IDisposable
{
    private static readonly ExponentialBackoff Restarts = new(FirstMs: 100, MaxMs: 10_000);
    private const int LogPollMs = 10;

    private readonly ClusterSettings _settings;
    private readonly Func<Greeting> _greeting;
    private readonly Action<Notice> _log;
    private readonly string[] _command;
    private readonly MemberFolder _folder;
    private readonly MemberTunnels _tunnels;
    private volatile EtcdProcess? _process;

    /// <exception cref="RefusedNodeException">etcd is missing, or the member's folder cannot be used.</exception>
    public Member(
        ClusterSettings settings, string dataDirectory, Func<Greeting> greeting, VoterDiscovery discovery,
        TunnelSecurity? security, Action<Notice> log)
    {
        (_settings, _greeting, _log) = (settings, greeting, log);
        _command = EtcdProcess.Command(Environment.GetEnvironmentVariable("PATH") ?? "");
        try
        {
            _folder = new MemberFolder(dataDirectory);
            _tunnels = new MemberTunnels(_folder, settings.Known, discovery, () => Greeting, security, log);
            _tunnels.Listen(settings.NodeId);
        }
        catch (Exception failure) when (failure is IOException or SocketException or UnauthorizedAccessException)
        {
            throw new RefusedNodeException($"Cannot use {MemberFolder.Name} in {dataDirectory}: {failure.Message}");
        }

        Endpoint = EtcdEndpoint.Through(stop => Tunnel.ConnectAsync(_folder.Address(MemberFolder.ClientSocket), stop));
        Watch = new MemberWatch(Endpoint, () => settings.Known.Newest.Keeps(settings.NodeId), log);
    }

    public EtcdEndpoint Endpoint { get; }

    public MemberWatch Watch { get; }

    public Greeting Greeting
    {
        get
        {
            var state = _folder.State;
            return _greeting() with { Disk = state.Disk, Founders = state.Founders, IsVoting = Watch.IsVoting };
        }
    }

    /// <summary>The id of the running etcd process; 0 if there is none.</summary>
    public int ProcessId => _process is { Exited.IsCompleted: false, Id.IsCompleted: true } it ? it.Id.Result : 0;

    private bool HasLeft => _settings.Known is { HasJoined: true } known
        && known.InForce.Find(_settings.NodeId) is null && known.Newest.Find(_settings.NodeId) is null;

    /// <summary>Serves a connection that another node made to the controller listener.</summary>
    public void Accept(Socket socket) => _ = _tunnels.ServeAsync(socket);

    /// <summary>Keeps the member running while the node is a voter, until <paramref name="stop"/> is cancelled.
    /// </summary>
    /// <exception cref="RefusedNodeException">This node does not belong in the cluster.</exception>
    /// <exception cref="IOException">The member's state cannot be stored.</exception>
    public async Task RunAsync(VoterSurvey survey, CancellationToken stop)
    {
        for (var restart = 0; ; restart++)
        {
            var members = await AwaitMembershipAsync(survey, stop);
            var watch = Stopwatch.StartNew();
            var process = await RunOnceAsync(members, stop);
            if (watch.ElapsedMilliseconds > Restarts.MaxMs)
                restart = 0;
            if (process.WasRemoved || HasLeft)
            {
                Discard();
            }
            else if (process.HasLostEntries)
            {
                _log("This voter's etcd data is older than what it has acknowledged, as after a return to a disk "
                    + "snapshot. The data is moved aside, and the voter joins again.");
                _folder.MoveDataAside();
                Watch.Reset();
            }
            else
            {
                var code = await process.Exited;
                _log($"etcd exited with code {code.As("exit_code")} and is restarted: "
                    + $"{(process.Reason ?? "it gave no reason").As("reason")}. "
                    + $"Its data is in {_folder.Path.As("path")}.");
                var version = await EtcdProcess.VersionAsync(_command[^1], stop);
                Watch.ReportExit(version, process.Reason ?? $"it exited with code {code}", RemedyFor(process));
                _folder.Reconcile();
            }

            await Task.Delay(Restarts.Delay(restart), stop);
        }
    }

    public void Dispose()
    {
        _tunnels.Dispose();
        _folder.Dispose();
    }

    private string RemedyFor(EtcdProcess process)
    {
        if (process.HasVersionConflict)
            return "The other voters run another minor version of etcd: install theirs here. The data is not damaged.";
        if (process.IsOutOfSpace)
            return "The disk is full: enlarge it or remove other programs' files. Keep the data directory whole.";
        return "Remove the cause, and stop no other voter meanwhile. Only if its data is damaged: while a majority of "
            + $"the voters runs without it, stop this node, move {_folder.Path} aside and start it. Without such a "
            + "majority, see 'millrace cluster recover'.";
    }

    private void Discard()
    {
        if (_settings.Known.Newest.Keeps(_settings.NodeId))
            _log("The other voters have replaced this etcd member, or removed it. Its data is discarded.");
        else
            _log.Info("This node is no longer a voter. Its etcd member has stopped.");
        _folder.Discard();
        Watch.Reset();
    }

    /// <summary>Waits until the node is a member of etcd's cluster, and returns the ids for etcd's first start.
    /// </summary>
    private async Task<IEnumerable<int>> AwaitMembershipAsync(VoterSurvey survey, CancellationToken stop)
    {
        for (; ; await Task.Delay(VoterSurvey.Interval, stop))
        {
            if (HasLeft && _folder.State.Phase != Phase.Empty)
                Discard();

            // A copy of a running voter's data directory must not speak as that member.
            var list = _settings.Known.Newest;
            if (list.Find(_settings.NodeId) is { } own)
                await survey.AskAsync(own, stop);
            if (_folder.State.Phase != Phase.Empty)
                return Greeting.IdsOf(_folder.State.Founders).Union([_settings.NodeId]);
            if (list.Keeps(_settings.NodeId)
                && await new Admission(survey, () => Greeting, _log).RunAsync(stop) is { } admitted)
                return Enter(admitted);
        }
    }

    private IReadOnlyList<int> Enter(Admitted admitted)
    {
        if (admitted.Sponsor is { } sponsor)
        {
            _tunnels.AllowSponsor(sponsor);
            _log.Info("This voter had no quorum data. It joins as a new etcd member and copies the data.");
        }

        _folder.Save(_folder.State with
        {
            Phase = admitted.Sponsor is null ? Phase.Founding : Phase.Joining,
            Founders = admitted.Founders,
        });
        return admitted.Members;
    }

    private async Task<EtcdProcess> RunOnceAsync(IEnumerable<int> members, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        _tunnels.Listen(_settings.NodeId);

        // A killed etcd leaves this socket behind, and the next one refuses to replace it.
        File.Delete(Path.Combine(_folder.Path, MemberFolder.ClientSocket));
        var process = _process = new EtcdProcess([.. _command, .. Arguments(members)], _folder.Path, _log);
        try
        {
            while (!_folder.HasLog && !process.Exited.IsCompleted)
                await Task.Delay(LogPollMs, stop);
            if (_folder.HasLog && _folder.State.Phase != Phase.Member)
                _folder.Save(_folder.State with { Phase = Phase.Member });
            while (!process.Exited.IsCompleted && !HasLeft)
            {
                _tunnels.Listen(_settings.NodeId);
                await Task.WhenAny(process.Exited, Task.Delay(VoterSurvey.Interval, stop));
                stop.ThrowIfCancellationRequested();
            }

            if (!process.Exited.IsCompleted)
                await process.StopAsync();
            return process;
        }
        catch
        {
            _tunnels.CloseClients();
            await process.StopAsync();
            throw;
        }
    }

    /// <summary>Flags that etcd 3.4 to 3.6 share. Those of the initial cluster count only until etcd has a log.
    /// </summary>
    private string[] Arguments(IEnumerable<int> members) =>
    [
        $"--name=node{_settings.NodeId}",
        $"--data-dir={MemberFolder.Data}",
        $"--listen-peer-urls={MemberFolder.PeerUrl(_settings.NodeId)}",
        $"--initial-advertise-peer-urls={MemberFolder.PeerUrl(_settings.NodeId)}",
        $"--listen-client-urls=unix://{MemberFolder.ClientSocket}",
        $"--advertise-client-urls=unix://{MemberFolder.ClientSocket}",
        $"--initial-cluster={string.Join(',', members.Select(id => $"node{id}={MemberFolder.PeerUrl(id)}"))}",
        $"--initial-cluster-state={(_folder.State.Phase == Phase.Founding ? "new" : "existing")}",
        $"--initial-cluster-token={_folder.State.Founders}",
        "--pre-vote=true",
        "--heartbeat-interval=100",
        "--election-timeout=500",
        "--snapshot-count=2000",
        "--max-wals=2",
        "--logger=zap",
        "--log-outputs=stderr",
        "--log-level=warn",
    ];
}
