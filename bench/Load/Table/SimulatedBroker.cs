using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Connections;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// A broker as its controller sees it: it registers and sends heartbeats, but has no logs and reads no metadata.
/// Nothing listens on its port, so disposal looks like a crash.
/// </summary>
internal sealed class SimulatedBroker : IDisposable
{
    private const int HeartbeatMs = 500;
    private const int RetryMs = 50;

    private readonly ManualResetEventSlim _stopped = new();
    private readonly BrokerRegistrationRequest _registration;
    private readonly string[] _voters;
    private readonly Thread _thread;
    private volatile bool _isUnfenced;
    private long? _epoch;

    public SimulatedBroker(int id, string clusterId, MillraceCluster cluster)
    {
        _voters = [.. cluster.Voters.Split(',').Select(voter => voter.Split('@')[1])];
        _registration = new BrokerRegistrationRequest
        {
            BrokerId = id,
            ClusterId = clusterId,
            IncarnationId = new Uuid(1, (ulong)id),
            Listeners = [new() { Name = "PLAINTEXT", Host = "127.0.0.1", Port = (ushort)FreePort.Next() }],
            Rack = null,
            LogDirs = [new Uuid(2, (ulong)id)],
        };
        _thread = new Thread(Run) { IsBackground = true };
        _thread.Start();
    }

    public int Id => _registration.BrokerId;

    public bool IsUnfenced => _isUnfenced;

    public void Dispose()
    {
        _stopped.Set();
        _thread.Join();
    }

    private void Run()
    {
        for (var turn = 0; !_stopped.Wait(RetryMs); turn++)
        {
            var voter = _voters[turn % _voters.Length];
            var address = new HostPort("127.0.0.1", int.Parse(voter.Split(':')[1], provider: null));
            try
            {
                using var connection = BrokerConnection.Open(new BrokerEndpoint(address, new ClientSettings(voter)));
                while (TryBeat(connection))
                {
                    if (_stopped.Wait(HeartbeatMs))
                        return;
                }
            }
            catch (ClusterException)
            {
                // The voter is down, so the next one is asked.
            }
        }
    }

    /// <summary>Returns false unless the voter is the active controller.</summary>
    private bool TryBeat(BrokerConnection connection)
    {
        if (_epoch is null)
        {
            var registered = connection.Call<BrokerRegistrationResponse>(ApiKey.BrokerRegistration, _registration);
            if (registered.ErrorCode != ErrorCode.None)
                return false;
            _epoch = registered.BrokerEpoch;
        }

        var response = connection.Call<BrokerHeartbeatResponse>(ApiKey.BrokerHeartbeat, new BrokerHeartbeatRequest
        {
            BrokerId = Id, BrokerEpoch = _epoch.Value, CurrentMetadataOffset = _epoch.Value,
        });
        _isUnfenced = response is { ErrorCode: ErrorCode.None, IsFenced: false };
        return response.ErrorCode == ErrorCode.None;
    }
}
