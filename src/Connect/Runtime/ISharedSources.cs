namespace Millrace.Connect.Runtime;

/// <summary>The nodes of a cluster, as they run the sources for which this one only says that they must run.</summary>
internal interface ISharedSources
{
    /// <summary>Returns the report of the node that carries out a source's <see cref="ConnectorReport.Run"/>.</summary>
    ConnectorReport Find(ConnectorReport ordered);

    /// <summary>Reports that a source's run has ended, and waits for a while until its node has stopped it.</summary>
    Task StoppedAsync(string connector);
}
