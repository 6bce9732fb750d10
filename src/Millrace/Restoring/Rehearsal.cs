using Millrace.Base;
using Millrace.Broker.Hosting;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Restoring;

/// <summary>
/// A rehearsal is a setting in the cluster's metadata, so the nodes that join later and the backups have it too.
/// </summary>
internal static class Rehearsal
{
    public const string Remedy = "Once the former cluster is gone for good, run 'millrace config set broker "
        + "restore.rehearsal=false', restart the nodes, and run 'millrace connector resume NAME' for each name in "
        + "'millrace connector list'.";

    /// <summary>Returns whether the node's cluster rehearses a restore, and warns if so.</summary>
    public static bool Check(Node node, BrokerSettings settings, Action<Notice> log)
    {
        var value = EffectiveConfigs.OfBroker(TieringConfigs.Rehearsal, settings, node.Parts.Metadata.Image.Configs);
        if (!bool.TryParse(value, out var isOn) || !isOn)
            return false;
        log($"This node rehearses a restore, so connectors from files start as stopped, and stopped sources do "
            + $"not watch their slots. {Remedy.As("remedy")}");
        return true;
    }
}
