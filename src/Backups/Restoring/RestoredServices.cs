using Millrace.Backups.Stored;

namespace Millrace.Backups.Restoring;

/// <summary>What a restore means for the services that a server runs beside its broker.</summary>
/// <param name="Tables">Replace the backup's tables of the same names.</param>
/// <param name="EmptiedTopics">The users' topics whose records the backup lacks.</param>
/// <param name="Notes">What the operator has to know or do, as sentences.</param>
internal sealed record RestoredServices(
    Dictionary<string, List<TableRow>> Tables, List<string> EmptiedTopics, List<string> Notes);

/// <summary>Must be pure, because every node has to derive the same tables.</summary>
/// <param name="ends">The end offsets of the restored topics, by partition.</param>
internal delegate RestoredServices ServiceRestore(Backup backup, RestorePlan plan, Dictionary<string, long[]> ends);
