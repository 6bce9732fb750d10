using Millrace.Broker.Cluster.Quorum;
using Millrace.Logging;

namespace Millrace.Commands.Server;

/// <summary>Starts a node again in its process when the quorum is rebuilt, so that a recovery needs no supervisor.
/// </summary>
internal static class Rejoining
{
    /// <summary>What a run returns in place of an exit code after <see cref="Restarts.ToRejoin"/>.</summary>
    public const int Again = -1;

    /// <summary>Repeats the run until it returns an exit code.</summary>
    public static int Run(Func<int> run)
    {
        int code;
        while ((code = run()) == Again)
            Log.Line(Restarts.ToRejoin);
        return code;
    }
}
