using System.Diagnostics;
using System.Net.Sockets;
using Millrace.Broker.Cluster;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Broker.Etcd.Tunnels;
using Millrace.Protocol;

namespace Millrace.Broker.Etcd.Members;

/// <summary>A voter's own etcd member: admits it to the cluster, runs it, and restarts it when it dies.</summary>
internal sealed class Member : IDisposable
{
    private const int MinBackoffMs = 100;
    private const int MaxBackoffMs = 10_000;
    private const int LogPollMs = 10;

    private readonly ClusterSettings _settings;
    private readonly Greeting _greeting;
    private readonly Action<Notice> _log;
    private readonly string[] _command;
    private readonly MemberFolder _folder;
    private readonly MemberTunnels _tunnels;
    private volatile EtcdProcess? _process;

    /// <exception cref="RefusedNodeException">etcd is missing, or the member's folder cannot be used.</exception>
    public Member(ClusterSettings settings, string dataDirectory, TunnelSecurity? security, Action<Notice> log)
    {
        (_settings, _log) = (settings, log);
        _greeting = Greeting.Of(settings);
        _command = EtcdProcess.Command(Environment.GetEnvironmentVariable("PATH") ?? "");
        try
        {
            _folder = new MemberFolder(dataDirectory);
            CheckVoters(_folder.State.Founders);
            _tunnels = new MemberTunnels(_folder, () => Greeting, security, log);
            _tunnels.Listen(settings.Voters.Where(voter => voter.Id != settings.NodeId));
        }
        catch (Exception failure) when (failure is IOException or SocketException or UnauthorizedAccessException)
        {
            throw new RefusedNodeException($"Cannot use {MemberFolder.Name} in {dataDirectory}: {failure.Message}");
        }

        Endpoint = EtcdEndpoint.Through(stop => Tunnel.ConnectAsync(_folder.Address(MemberFolder.ClientSocket), stop));
        Watch = new MemberWatch(Endpoint, log);
    }

    public EtcdEndpoint Endpoint { get; }

    public MemberWatch Watch { get; }

    public Greeting Greeting
    {
        get
        {
            var state = _folder.State;
            return _greeting with { Disk = state.Disk, Founders = state.Founders };
        }
    }

    /// <summary>The id of the running etcd process; 0 if there is none.</summary>
    public int ProcessId => _process is { Exited.IsCompleted: false, Id.IsCompleted: true } it ? it.Id.Result : 0;

    /// <summary>Serves a connection that another node made to the controller listener.</summary>
    public void Accept(Socket socket) => _ = _tunnels.ServeAsync(socket);

    /// <summary>Keeps the member running until <paramref name="stop"/> is cancelled.</summary>
    /// <exception cref="RefusedNodeException">This node does not belong in the cluster.</exception>
    /// <exception cref="IOException">The member's state cannot be stored.</exception>
    public async Task RunAsync(VoterSurvey survey, CancellationToken stop)
    {
        // A copy of a running voter's data directory must not speak as that member.
        await survey.AskAsync(_settings.Voters.Single(voter => voter.Id == _settings.NodeId), stop);
        for (var backoffMs = MinBackoffMs; ; backoffMs = Math.Min(backoffMs * 2, MaxBackoffMs))
        {
            var members = _folder.State.Phase == Phase.Empty
                ? await AdmitAsync(survey, stop)
                : _settings.Voters.Select(voter => voter.Id);
            var watch = Stopwatch.StartNew();
            var process = await RunOnceAsync(members, stop);
            if (watch.ElapsedMilliseconds > MaxBackoffMs)
                backoffMs = MinBackoffMs;
            if (process.WasRemoved)
            {
                _log("The other voters have replaced this etcd member. Its data is discarded, and it joins again.");
                _folder.Discard();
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

            await Task.Delay(backoffMs, stop);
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

    private void CheckVoters(string founders)
    {
        var stored = string.Join(", ", founders.Split(',').Select(founder => founder.Split('=')[0]));
        var given = string.Join(", ", _settings.Voters.Select(voter => voter.Id).Order());
        if (founders.Length > 0 && stored != given)
        {
            throw new RefusedNodeException(
                $"controller.quorum.voters names the nodes {given}, but this cluster's voters are {stored}. The voters "
                + "cannot be changed: restore the list, and add further nodes with process.roles=broker.");
        }
    }

    private async Task<IEnumerable<int>> AdmitAsync(VoterSurvey survey, CancellationToken stop)
    {
        var admitted = await new Admission(_settings, survey, Greeting, _log).RunAsync(stop);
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

        // A killed etcd leaves this socket behind, and the next one refuses to replace it.
        File.Delete(Path.Combine(_folder.Path, MemberFolder.ClientSocket));
        var process = _process = new EtcdProcess([.. _command, .. Arguments(members)], _folder.Path, _log);
        try
        {
            while (!_folder.HasLog && !process.Exited.IsCompleted)
                await Task.Delay(LogPollMs, stop);
            if (_folder.HasLog && _folder.State.Phase != Phase.Member)
                _folder.Save(_folder.State with { Phase = Phase.Member });
            await process.Exited.WaitAsync(stop);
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
