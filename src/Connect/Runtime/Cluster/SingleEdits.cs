namespace Millrace.Connect.Runtime.Cluster;

/// <summary>
/// Changes a capture's connectors one after the other, for an owner that keeps no records. If that is interrupted, the
/// same request completes it.
/// </summary>
internal static class SingleEdits
{
    public static async Task<ConnectorRefusal?> RunAsync(IConnectors connectors, CaptureChange change)
    {
        if (change.Record.Pending.Count > 0)
            return new(RefusalKind.Conflict, "A pipeline cannot move to another database while a node of an earlier "
                + "release stores the connectors. Finish the upgrade, and try again");
        foreach (var edit in change.Edits)
        {
            var refusal = await (edit.NewIn is { } state
                ? connectors.PutAsync(edit.Connector, edit.Given(), state)
                : connectors.PatchAsync(edit.Connector, edit.Changes, []));
            if (refusal is not null)
                return refusal;
        }

        return null;
    }
}
